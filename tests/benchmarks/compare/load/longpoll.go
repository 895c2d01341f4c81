package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

const (
	// A poll ends at least this long before the next one is due, so that a late worker catches up.
	pollSlack     = 50 * time.Millisecond
	probeEvery    = 7 // heartbeats
	probeCount    = 200
	probeInterval = 500 * time.Microsecond
	// What the Python library sends besides the fields of a plain worker.
	libraryFields = `"topics":["tenants"],"process":"localhost:12345","rejoin":true,` +
		`"leaving":false,"released":{},"finished":{},"load":{},"failures":{},`
)

// A poller is a worker that saves its offsets with long polls, as the libraries do.
type poller struct {
	*worker
	group string
}

// A probe is a heartbeat for which the time until its offsets are durable is measured.
type probe struct {
	group  string
	offset int64
	sent   time.Time
}

var (
	probes   = make(chan probe, probeCount)
	unprobed atomic.Int64 // counts down the heartbeats among which probes are chosen
)

func newPoller(ctx context.Context, name string) (owner, error) {
	w, err := joinWorker(ctx, name, fmt.Sprint(name, "/", os.Getpid()))
	return &poller{w, name}, err
}

func (p *poller) save(ctx context.Context, offset int64) error {
	if !running.Load() {
		return p.worker.save(ctx, offset)
	}
	if left := unprobed.Add(-1); left >= 0 && left%probeEvery == 0 {
		probes <- probe{p.group, offset, time.Now()}
	}
	return p.sendOffsets(ctx, offset, interval()-pollSlack, libraryFields)
}

// leave keeps the session from expiring during a later sample.
func (p *poller) leave(ctx context.Context) error {
	p.body = nil
	_, err := p.call(ctx, "DELETE")
	return err
}

// isDurable reads the leader's applied state. A linearizable read would end the linger.
func (p probe) isDurable() bool {
	response, err := http.Get(
		"http://" + *admin + "/v1/groups/" + p.group + "/offsets?stale=true&limit=1")
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	var page struct{ Offsets []struct{ Committed int64 } }
	body, err := io.ReadAll(response.Body)
	if err != nil || json.Unmarshal(body, &page) != nil || len(page.Offsets) == 0 ||
		time.Since(p.sent) > setupTimeout {
		log.Fatalf("waiting for offset %d of %s: %s: %s", p.offset, p.group, response.Status, body)
	}
	return page.Offsets[0].Committed >= p.offset
}

// timesUntilDurable probes the next heartbeats. The log keeps their order, so it is enough to watch
// the oldest. The reads cost the leader CPU time, so this runs after that has been measured.
func timesUntilDurable() (times []time.Duration) {
	unprobed.Store(probeCount * probeEvery)
	for len(times) < probeCount {
		p := <-probes
		for !p.isDurable() {
			time.Sleep(probeInterval)
		}
		times = append(times, time.Since(p.sent))
	}
	return times
}
