package roster_test

// Large commits, and misbehaving nodes, proxies and application code.

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"roster"
)

func query(database *sync.Mutex, isHung *atomic.Bool) {
	isHung.Store(true)
	database.Lock()
	defer database.Unlock()
}

func TestAStallNamesTheApplicationsFrameAndIsLoggedOnce(t *testing.T) {
	var database sync.Mutex
	var reports []string
	var isHung atomic.Bool
	database.Lock()
	node := func(h heartbeat) (int, string) {
		if stall, ok := h.Stalled["t/a"]; ok {
			reports = append(reports, stall.Location)
			if len(reports) == 3 {
				database.Unlock()
			}
		}
		if !isHung.Load() {
			return 200, assignment()
		}
		return 200, assignment(`"stall_threshold_ms": 500`)
	}

	log := new(transcript)
	runScripted(t, log.config(), node, func(ctx context.Context, shard roster.Shard) {
		go func() { <-ctx.Done() }() // It has the shard's labels too, but must not be named.
		shard.IsMine()
		query(&database, &isHung)
	})
	expectMatch(t, reports[0], `^heartbeat_test.go:\d+ in \w+_test.query$`)
	expect(t, strings.Count(log.String(), "stalled"), 1)
}

func TestManyLastOffsetsOutlastFailuresAndPrecedeTheRelease(t *testing.T) {
	const count = 100
	const format = `{"version": 1, "valid_ms": 600000, "shards": {%s}, "release": {%s}}`
	var shards, release []string
	for i := range count {
		shards = append(shards, fmt.Sprintf(`"t/%d": {"owner_epoch": 1}`, i))
		release = append(release, fmt.Sprintf(`"t/%d": 1`, i))
	}

	for _, status := range []int{200, 410} {
		var started, requests atomic.Int32
		committed := map[string]bool{}
		node := func(h heartbeat) (int, string) {
			if started.Load() < count {
				return 200, fmt.Sprintf(format, strings.Join(shards, ","), "")
			}
			if requests.Add(1) == 2 {
				return 503, ""
			}
			for id := range h.Offsets {
				committed[id] = true
			}
			for id := range h.Released {
				expect(t, committed[id], true)
			}
			return status, fmt.Sprintf(format, "", strings.Join(release, ","))
		}
		runScripted(t, roster.Config{}, node, func(ctx context.Context, shard roster.Shard) {
			started.Add(1)
			expectError(t, idle(ctx, shard), roster.ErrShardLost)
			expect(t, shard.Save(roster.Position{Text: strings.Repeat("\x01", 4096)}), nil)
		})
		expect(t, len(committed), count)
	}
}

func TestAProxys200ConfirmsNothing(t *testing.T) {
	bodies := []string{"", "{}", "null", "<html>"}
	var isStored atomic.Bool
	node := func(h heartbeat) (int, string) {
		if len(h.Offsets) == 0 {
			return 200, assignment()
		}
		if len(bodies) > 0 {
			body := bodies[0]
			bodies = bodies[1:]
			return 200, body
		}
		isStored.Store(true)
		return 200, assignment()
	}
	runScripted(t, roster.Config{}, node, func(ctx context.Context, shard roster.Shard) {
		expect(t, commit(ctx, shard, 1), nil)
		expect(t, isStored.Load(), true)
	})
}

func TestHeartbeatsOutlastAHungTokenProvider(t *testing.T) {
	var config roster.Config
	var hang sync.Mutex
	config.Credentials.TokenProvider = func(context.Context) (string, error) {
		hang.Lock()
		defer hang.Unlock()
		return "token", nil
	}
	runScripted(t, config, alwaysAssign, func(ctx context.Context, shard roster.Shard) {
		hang.Lock()
		defer hang.Unlock()
		expect(t, commit(ctx, shard, 1), nil)
	})
}

func TestAHungHandoverIsLoggedWhileTheLeaseIsRenewed(t *testing.T) {
	var hasStarted atomic.Bool
	node := func(heartbeat) (int, string) {
		if hasStarted.Load() {
			return 200, `{"version": 2, "valid_ms": 600000, "shards": {}, "release": {"t/a": 1}}`
		}
		return 200, assignment()
	}
	log := new(transcript)
	runScripted(t, log.config(), node, func(context.Context, roster.Shard) {
		hasStarted.Store(true)
		until(func() bool { return matches(log, `has not stopped.*t/a.*heartbeat_test.go`) })
	})
	expectMatch(t, log, "the handover waits for it")
}
