package roster_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"roster"
	"roster/rostertest"
)

// runTwice runs the work on bots/alice, and returns the time until it is called again.
func runTwice(t *testing.T, worker *roster.Worker, work func(roster.Shard) error) time.Duration {
	ctx, stop := context.WithCancel(background)
	var calls []time.Time
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		if shard.Name() == "bob" {
			return flushOften(ctx, shard) // Work is called again only with a response.
		}
		calls = append(calls, time.Now())
		if len(calls) == 1 {
			return work(shard)
		}
		stop()
		return ctx.Err()
	}
	expect(t, worker.Run(ctx), nil)
	return calls[1].Sub(calls[0])
}

func TestWorkIsCalledAgainAfterABackOff(t *testing.T) {
	for name, work := range map[string]func(roster.Shard) error{
		"it fails": func(roster.Shard) error { return errors.New("a test") },
		"its goroutine exits": func(roster.Shard) error {
			runtime.Goexit() // as t.Fatal does
			return nil
		},
	} {
		_, worker := start(t)
		if delay := runTwice(t, worker, work); delay < 900*time.Millisecond {
			t.Errorf("%s: called again after %v", name, delay)
		}
	}
}

func TestAWrappedErrShardLostIsNoFailure(t *testing.T) {
	err := fmt.Errorf("%w: %w", errors.New("storing a page"), roster.ErrShardLost)
	expect(t, matches(failWhenStopped(t, err), "the work failed"), false)
}

// failWhenStopped returns the transcript of work that returns err after it was told to stop.
func failWhenStopped(t *testing.T, err error) *proxy {
	proxy, worker := startProxied(t)
	ctx, stop := context.WithCancel(background)
	worker.Work = func(ctx context.Context, _ roster.Shard) error {
		stop()
		<-ctx.Done()
		return err
	}
	expect(t, worker.Run(ctx), nil)
	return proxy
}

func TestErrShardLostDoesNotHideAJoinedFailure(t *testing.T) {
	err := fmt.Errorf("storing a page: %w", errors.Join(roster.ErrShardLost, errors.New("no disk")))
	expectMatch(t, failWhenStopped(t, err), "the work failed.*no disk")
}

func TestShardsWaitForTheNextWorkerOfAName(t *testing.T) {
	node, worker := start(t)
	worker.Name = "a"
	worker.RestartTimeout = 5 * time.Minute
	stop := run(t, worker)
	until(func() bool { return len(worker.Shards()) == 2 })
	stop()
	if joinByHand(t, node.Client, "stranger:80") == 2 {
		t.Error("another member has got all shards")
	}
}

func TestAWorkerReportsEventsAndFailuresAndOutlasts403And502(t *testing.T) {
	proxy, worker := startProxied(t)
	config := proxy.config()
	config.Credentials.TokenProvider = func(context.Context) (string, error) {
		return strings.Repeat("x", 10000), nil
	}
	worker.Client = newClient(t, config, proxy.url)
	var assigned, revoked, lost, calls int
	worker.OnAssigned = func(ids []string) { assigned += len(ids) }
	worker.OnRevoked = func(ids []string) { revoked += len(ids) }
	worker.OnLeaderLost = func() { lost++ }
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		if shard.Name() == "bob" {
			return flushOften(ctx, shard)
		}
		calls++
		if calls == 1 {
			panic("bad\x00")
		}
		return nil
	}

	stop := run(t, worker)
	until(func() bool { return matches(proxy, `(?s)"count":1,"last_error":"panic: bad\?.*"count":0`) })
	expect(t, worker.Status().Healthy, true)
	expect(t, worker.Shards(), []string{"bots/alice", "bots/bob"})

	proxy.status.Store(403)
	until(func() bool { return errors.Is(worker.Status().LastError, roster.ErrAuthorization) })
	proxy.status.Store(502)
	until(func() bool { return errors.Is(worker.Status().LastError, roster.ErrUnavailable) })
	expect(t, probe(worker, "/readyz"), 200)
	proxy.status.Store(0)
	stop()

	expect(t, []int{assigned, revoked, lost}, []int{2, 2, 1})
	expectMatch(t, proxy, `(?s)joined.*assigned.*lost the.*revoked`)
	// The watchdog leaves with "Bearer " and the provider's token.
	expectMatch(t, proxy, `DELETE restart_timeout_ms=0 10007`)
}

func TestAPanicInACallbackIsLogged(t *testing.T) {
	proxy, worker := startProxied(t)
	worker.OnAssigned = func([]string) { panic("bad") }
	run(t, worker)
	until(func() bool { return matches(proxy, `callback failed.*panic: bad`) })
}

func TestOnLeaseExpiredReplacesTheKillAfterAWarning(t *testing.T) {
	proxy, worker := startProxied(t)
	ctx, stop := context.WithCancel(background)
	expired := make(chan []string)
	worker.SessionTimeout = 2 * time.Second
	worker.OnLeaseExpired = func(ids []string) { expired <- ids }
	worker.Work = func(_ context.Context, shard roster.Shard) error {
		if shard.Name() == "alice" {
			proxy.status.Store(503)
			expect(t, (<-expired)[0], "bots/alice")
			time.Sleep(300 * time.Millisecond) // A kill would come now.
			expect(t, worker.Status().State, roster.StatePaused)
			stop()
			proxy.status.Store(0)
		}
		return nil
	}
	expect(t, worker.Run(ctx), nil)
	expectMatch(t, proxy, `has not stopped; another worker may.*bots/alice.*worker_test.go`)
}

func TestAWorkerWhoseNameIsTakenEnds(t *testing.T) {
	node, first := start(t)
	first.Name = "a"
	first.Work = flushOften
	ended := make(chan error)
	go func() { ended <- first.Run(background) }()
	until(func() bool { return first.Status().Healthy })
	expectMatch(t, first.Run(background), "already running")

	second := newWorker(node.Client)
	second.Name = "a"
	stop := run(t, second)
	expectError(t, <-ended, roster.ErrNameTaken)
	stop()
	expect(t, first.Status().State, roster.StateFailed)
	expect(t, probe(first, "/readyz"), 503)
	expect(t, second.Status().State, roster.StateStopped)
}

func TestAMistakeEndsTheWorker(t *testing.T) {
	_, worker := start(t)
	worker.SessionTimeout = time.Millisecond
	var rejected *roster.RequestError
	if err := worker.Run(background); !errors.As(err, &rejected) {
		t.Fatal(err)
	}
	expect(t, rejected.StatusCode, 400)

	worker.Group = ""
	expectMatch(t, worker.Run(background), "Group is required")
}

func probe(worker *roster.Worker, path string) int {
	response := httptest.NewRecorder()
	worker.HealthHandler().ServeHTTP(response, httptest.NewRequest("GET", path, nil))
	return response.Code
}

func TestAWorkerIsLiveUntilItFails(t *testing.T) {
	worker := new(roster.Worker)
	expect(t, probe(worker, "/readyz"), 503)
	expect(t, probe(worker, "/health/livez?verbose"), 200)
	expect(t, probe(worker, "/other"), 404)
	expectMatch(t, worker.Run(background), "Client is required")
	expect(t, probe(worker, "/livez"), 503)
}

func TestAWorkerWhoseWorkHasOnlyFailedSaysSo(t *testing.T) {
	proxy, worker := startProxied(t)
	worker.Work = func(context.Context, roster.Shard) error { return errors.New("a test") }
	stop := run(t, worker)
	until(func() bool { return worker.Status().FailingShardCount == 2 })

	response := httptest.NewRecorder()
	worker.HealthHandler().ServeHTTP(response, httptest.NewRequest("GET", "/readyz", nil))
	expectMatch(t, response.Body, "^active\n.*only ever failed.*restart it\n$")
	stop()
	expect(t, strings.Count(proxy.String(), "only ever failed"), 1)
}

func TestAWatchdogThatDoesNotStartIsAnError(t *testing.T) {
	_, worker := start(t)
	t.Setenv("GOMEMLIMIT", "no number")
	expectMatch(t, worker.Run(background), "did not start")
}

func TestAWatchdogTakesOnlyWholeLines(t *testing.T) {
	node := rostertest.Start(t)
	t.Setenv("ROSTER_LEAVE_PATH", memberPath)
	program, _ := os.Executable()
	whole := `{"HasLeft": true, "Nodes": ["` + node.Workers + `"]}` + "\n"
	for _, messages := range []string{"", whole + `{"KillAt": 1, "Nodes": ["127.0"]}`} {
		watchdog := exec.Cmd{Path: program, Args: []string{"roster-watchdog"}}
		watchdog.Stdin = strings.NewReader(messages)
		output, err := watchdog.CombinedOutput()
		expect(t, err, nil)
		expect(t, string(output), "\nroster-watchdog ready\n")
	}
}
