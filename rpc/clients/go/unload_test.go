package roster_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"roster"
)

func TestUnloadFollowsEachOwnerEpochAndNoPause(t *testing.T) {
	var epoch, validMs atomic.Int64
	epoch.Store(1)
	validMs.Store(600000)
	node := serveScript(t, func(heartbeat) (int, string) {
		const body = `{"version": 1, "valid_ms": %d, "shards": {"t/a": {"owner_epoch": %d}}}`
		return 200, fmt.Sprintf(body, validMs.Load(), epoch.Load())
	})
	var log transcript
	var isWorking atomic.Bool
	worker := newWorker(newClient(t, roster.Config{}, node))
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		isWorking.Store(true)
		defer isWorking.Store(false)
		return idle(ctx, shard)
	}
	worker.OnLeaseExpired = func([]string) {}
	worker.Unload = func(id string, ownerEpoch int64) { fmt.Fprintln(&log, id, ownerEpoch) }
	stop := run(t, worker)
	until(isWorking.Load)

	validMs.Store(1)
	until(func() bool { return !isWorking.Load() })
	validMs.Store(600000)
	until(isWorking.Load)
	expect(t, log.String(), "")

	epoch.Store(2)
	until(func() bool { return log.String() != "" && isWorking.Load() })
	stop()
	expect(t, log.String(), "t/a 1\nt/a 2\n")
}
