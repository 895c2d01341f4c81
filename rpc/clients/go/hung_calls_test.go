package roster_test

// No function of the application hangs in silence.

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roster"
)

func TestAShardThatWaitsForItsCopyIsStalled(t *testing.T) {
	for _, call := range []string{"prepare", "discard"} {
		var log transcript
		var isPrepared atomic.Bool
		var reports atomic.Int32
		node := serveScript(t, func(request heartbeat) (int, string) {
			if request.Stalled["t/a"].Location == call {
				reports.Add(1)
			}
			if isPrepared.Load() {
				// The offset is below that of the copy, which must thus be discarded first.
				return 200, assignment(`"stall_threshold_ms": 1`)
			}
			return 200, `{"version": 1, "valid_ms": 600000, "prepare": {"t/a": {"offset": 5}}}`
		})
		resumed := make(chan struct{})
		worker := newWorker(newClient(t, log.config(), node))
		worker.Prepare = func(context.Context, roster.IncomingShard) error {
			isPrepared.Store(true)
			if call == "prepare" {
				<-resumed
			}
			return nil
		}
		worker.Discard = func(roster.IncomingShard) { <-resumed }
		stop := run(t, worker)
		until(func() bool { return reports.Load() > 2 })
		expect(t, worker.Status().StalledShardCount, 1)

		go func() {
			until(func() bool { return matches(&log, "until Prepare or Discard returns.*t/a") })
			close(resumed)
		}()
		stop()
		expect(t, strings.Count(log.String(), "msg=stalled"), 1)
	}
}

func TestAHungSyncOrCallbackIsLoggedRepeatedly(t *testing.T) {
	proxy, worker := startProxied(t)
	resumed := make(chan struct{})
	defer close(resumed)
	list := func(context.Context) ([]roster.ShardSpec, error) {
		<-resumed
		return roster.ShardSpecs("eve"), nil
	}
	worker.SyncShards = []roster.ShardSync{{Topic: "new", List: list}}
	worker.OnAssigned = func([]string) { <-resumed }
	worker.SetSlowCallInterval(50 * time.Millisecond)
	run(t, worker)
	for _, subject := range []string{"the sync of new", "the callback OnAssigned"} {
		until(func() bool { return strings.Count(proxy.String(), subject+" has not returned") > 1 })
	}
	expectMatch(t, worker.Status().LastError, "has not returned")
}
