package roster_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roster"
)

func scrape(worker *roster.Worker) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	worker.HealthHandler().ServeHTTP(response, httptest.NewRequest("GET", "/metrics", nil))
	return response
}

// metric returns the value of roster_work_NAME.
func metric(worker *roster.Worker, name string) int {
	for _, each := range worker.Metrics() {
		if each.Name == "roster_work_"+name {
			return int(each.Value)
		}
	}
	panic("no metric " + name)
}

func TestMetricsHaveTheTextFormat(t *testing.T) {
	response := scrape(&roster.Worker{Group: "a\"b\\c\nd\té"})
	expectMatch(t, response.Header().Get("Content-Type"), `^text/plain; version=0\.0\.4`)
	lines := strings.Split(response.Body.String(), "\n")
	expect(t, lines[:3], []string{
		"# HELP roster_work_ready 1 if /readyz succeeds.",
		"# TYPE roster_work_ready gauge",
		`roster_work_ready{group="a\"b\\c\nd` + "\té\"} 0",
	})
	expect(t, lines[28], "# TYPE roster_work_contact_losses_total counter")
}

func TestMetricsCountWork(t *testing.T) {
	node := func(heartbeat) (int, string) {
		return 200, `{"version": 1, "valid_ms": 600000, "stall_threshold_ms": 1, "shards": {
			"t/failing": {"owner_epoch": 1}, "t/hung": {"owner_epoch": 1}, "t/idle": {"owner_epoch": 1}}}`
	}
	worker := newWorker(newClient(t, new(transcript).config(), serveScript(t, node)))
	var hasFailed atomic.Bool
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		if shard.Name() == "hung" {
			shard.IsMine()
		}
		if shard.Name() == "failing" && !hasFailed.Swap(true) {
			return errors.New("a test")
		}
		<-ctx.Done()
		return ctx.Err()
	}

	stop := run(t, worker)
	until(func() bool { return metric(worker, "starts_total") == 4 })
	until(func() bool { return metric(worker, "stalled_shards") == 1 })
	expect(t, metric(worker, "shards"), 3)
	expect(t, metric(worker, "failing_shards"), 1)
	expect(t, metric(worker, "ready"), 0)
	stop()

	status := worker.Status()
	expect(t, status.HeartbeatCount > 1, true)
	expect(t, status, roster.Status{
		State:          roster.StateStopped,
		LastError:      errors.New("a test"),
		StartCount:     4,
		FailureCount:   1,
		HeartbeatCount: int64(metric(worker, "heartbeats_total")),
	})
}

func TestMetricsCountAnOutageOnceAndOutlastTheMembership(t *testing.T) {
	// The first lease is short. After the outage, the member is removed and the worker rejoins.
	var requests int
	var hasOutage atomic.Bool
	hasOutage.Store(true)
	node := func(heartbeat) (int, string) {
		if requests == 1 && hasOutage.Load() {
			return 503, ""
		}
		requests++
		switch requests {
		case 1:
			return 200, `{"version": 1, "valid_ms": 30, "shards": {}}`
		case 3:
			return 410, "{}"
		}
		return 200, assignment()
	}
	worker := newWorker(newClient(t, new(transcript).config(), serveScript(t, node)))
	var wasRemoved atomic.Bool
	worker.OnRevoked = func([]string) { wasRemoved.Store(true) }
	stop := run(t, worker)

	until(func() bool { return metric(worker, "contact_losses_total") > 0 })
	until(func() bool { return metric(worker, "request_failures_total") > 0 })
	expect(t, metric(worker, "lease_valid"), 0)
	expect(t, metric(worker, "ready"), 1)
	expect(t, metric(worker, "heartbeats_total"), 1)

	hasOutage.Store(false)
	until(wasRemoved.Load)
	until(func() bool { return worker.Status().Healthy })
	expect(t, metric(worker, "lease_valid"), 1)
	stop()
	expect(t, metric(worker, "contact_losses_total"), 1)
}

func TestAnAbandonedLongPollIsNoFailedRequest(t *testing.T) {
	_, worker := start(t)
	var flushes atomic.Int32
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		for shard.Sleep(ctx, 50*time.Millisecond) == nil {
			commit(ctx, shard, int64(flushes.Add(1)))
		}
		return nil
	}
	run(t, worker)
	until(func() bool { return flushes.Load() > 10 })
	expect(t, metric(worker, "request_failures_total"), 0)
}
