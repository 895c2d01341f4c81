package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const ramp = 250 * time.Millisecond

var running, measuring, responded, stopped atomic.Bool

// interval is the time between the requests of one client, or 0 in a closed loop.
func interval() time.Duration {
	if *rate == 0 {
		return 0
	}
	return time.Duration(*count) * time.Second / time.Duration(*rate)
}

// repeat sends a request at each interval from due on, or back to back if the interval is 0. If a
// request has to wait for the previous one, that counts as latency, which avoids coordinated
// omission.
func repeat(send request, due time.Time, stop <-chan struct{}) (latencies []time.Duration) {
	for interval := interval(); !stopped.Load(); due = due.Add(interval) {
		begun := due
		if interval == 0 {
			begun = time.Now()
		} else if wait := time.Until(due); wait > 0 {
			select {
			case <-stop:
				return latencies
			case <-time.After(wait):
				begun = time.Now()
			}
		}
		check(send(context.Background()))
		if measuring.Load() {
			latencies = append(latencies, time.Since(begun))
			responded.Store(true)
		}
	}
	return latencies
}

// takeSample measures until a line arrives, and at least one response. It returns the duration.
func takeSample() time.Duration {
	begun := time.Now()
	measuring.Store(true)
	fmt.Println("start")
	fmt.Scanln()
	for !responded.Load() {
		time.Sleep(time.Millisecond)
	}
	measuring.Store(false)
	defer fmt.Println("stop")
	return time.Since(begun)
}

func measure(requests []request) map[string]float64 {
	var done sync.WaitGroup
	latencies := make([][]time.Duration, len(requests))
	stop := make(chan struct{})
	running.Store(true)
	first := time.Now()
	for i, send := range requests {
		due := first.Add(interval() * time.Duration(i) / time.Duration(len(requests)))
		done.Go(func() { latencies[i] = repeat(send, due, stop) })
	}

	polls := *protocol == "poller"
	if polls {
		time.Sleep(interval()) // until the first polls end
	}
	time.Sleep(ramp)
	elapsed := takeSample()
	var untilDurable []time.Duration
	if polls {
		untilDurable = timesUntilDurable()
	}
	stopped.Store(true)
	close(stop)
	done.Wait()

	all := slices.Concat(latencies...)
	responses := float64(len(all))
	if polls {
		all = untilDurable // the latency of a long poll is only the time that it was asked to wait
	}
	slices.Sort(all)
	return map[string]float64{
		"requests": responses,
		"rate":     responses / elapsed.Seconds(),
		"p50_ms":   all[len(all)/2].Seconds() * 1000,
		"p99_ms":   all[len(all)*99/100].Seconds() * 1000,
	}
}

func measureFailover(send request) map[string]float64 {
	fmt.Println("start")
	fmt.Scanln()
	for begun := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		// The timeout grows, so that a slow machine also succeeds.
		timeout := 100*time.Millisecond + time.Since(begun)/50
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		err := send(ctx)
		cancel()
		if err == nil || time.Since(begun) > setupTimeout {
			check(err)
			fmt.Println("stop")
			return map[string]float64{"seconds": time.Since(begun).Seconds()}
		}
	}
}
