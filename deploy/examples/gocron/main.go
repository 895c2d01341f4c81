// This service runs each job of gocron on one of its replicas (docs/guides/records.md).
//
// Do not give the scheduler an Elector or a Locker as well. A shard can move during a run that an
// Elector has allowed, and nothing catches up a time that both replicas have refused.
package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/go-co-op/gocron/v2"

	"roster"
)

const (
	catchUpInterval = 5 * time.Second
	longestRun      = 24 * time.Hour
)

var startedAt = time.Now()

type job struct {
	name    string
	crontab string
	run     func(shard roster.Shard, scheduled time.Time) error

	schedule gocron.Cron
	running  sync.Mutex // A hold excludes other processes, but not other goroutines.
}

func (j *job) tick(worker roster.Holder) {
	if !j.running.TryLock() {
		return
	}
	defer j.running.Unlock()
	err := worker.Hold(context.Background(), "jobs/"+j.name, roster.AnyOwnerEpoch, j.runIfDue)
	if errors.Is(err, roster.ErrNotOwner) {
		return // The owner runs it, now or when it catches up.
	}
	if err != nil {
		log.Printf("the offset of the job %s is not confirmed: %v", j.name, err)
	}
}

func (j *job) runIfDue(ctx context.Context, shard roster.Shard) error {
	if shard.Position().Offset == 0 {
		// A new job owes no run for the past.
		if err := shard.Save(roster.Position{Offset: startedAt.Unix()}); err != nil {
			return err
		}
	}
	scheduled := j.latestTimeAfter(shard.Position().Offset)
	if scheduled.IsZero() {
		return nil
	}

	err := j.run(shard, scheduled)
	if errors.Is(err, roster.ErrShardLost) {
		return nil // The job has stopped early, so this time is still due.
	}
	if err != nil {
		log.Printf("the job %s failed for %v: %v", j.name, scheduled, err)
	}
	if err := shard.Save(roster.Position{Offset: scheduled.Unix()}); err != nil {
		return err
	}
	return shard.Flush(ctx)
}

// latestTimeAfter returns the latest scheduled time that has passed and is after the offset, or zero.
func (j *job) latestTimeAfter(offset int64) (latest time.Time) {
	now := time.Now()
	candidate := j.schedule.Next(time.Unix(offset, 0).UTC())
	for !candidate.IsZero() && !candidate.After(now) {
		latest = candidate
		candidate = j.schedule.Next(latest)
	}
	return latest
}

func (j *job) addTo(scheduler gocron.Scheduler, worker roster.Holder) error {
	const withSeconds = true
	j.schedule = gocron.NewDefaultCron(withSeconds)
	if err := j.schedule.IsValid(j.crontab, time.UTC, time.Now()); err != nil {
		return err
	}
	task := gocron.NewTask(func() { j.tick(worker) })
	if _, err := scheduler.NewJob(gocron.CronJob(j.crontab, withSeconds), task); err != nil {
		return err
	}
	_, err := scheduler.NewJob(gocron.DurationJob(catchUpInterval), task)
	return err
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	nodes := strings.Split(cmp.Or(os.Getenv("ROSTER"), "127.0.0.1:9095"), ",")
	client, err := roster.NewClient(roster.Config{Nodes: nodes})
	if err != nil {
		return err
	}
	defer client.Close()
	worker := &roster.Worker{
		Client:         client,
		Group:          "scheduler",
		Topics:         []string{"jobs"},
		ReleaseTimeout: longestRun, // By default, a shutdown would kill a run after a minute.
	}

	scheduler, err := gocron.NewScheduler(gocron.WithLocation(time.UTC))
	if err != nil {
		return err
	}
	defer scheduler.Shutdown()
	for _, j := range jobs {
		if err := client.CreateShards(ctx, "jobs", j.name); err != nil {
			return err
		}
		if err := j.addTo(scheduler, worker); err != nil {
			return err
		}
	}

	scheduler.Start()
	return worker.Run(ctx) // After SIGTERM, it returns when the runs in progress have ended.
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
