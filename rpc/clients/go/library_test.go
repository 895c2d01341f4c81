package roster_test

// What the conformance suite does not reach.

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roster"
	"roster/rostertest"
)

const group = "night crew"

var background = context.Background()

func expect(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func start(t *testing.T) (*rostertest.Throwaway, *roster.Worker) {
	node := rostertest.Start(t)
	expect(t, node.Client.CreateShards(background, "bots", "alice", "bob"), nil)
	return node, &roster.Worker{Client: node.Client, Group: group, Topics: []string{"bots"},
		Address: "here:80", Session: 5 * time.Minute, Capacity: 2}
}

func TestOwnersAreSeenAndAFlushedOffsetOutlastsASession(t *testing.T) {
	node, worker := start(t)
	ctx, stop := context.WithCancel(background)
	saved := roster.OffsetAndMetadata{Offset: 7, Text: "page \"4\"\n\\ é", TimeMs: 1700}
	starts, ended := make(chan roster.OffsetAndMetadata), make(chan error)
	worker.Work = func(ctx context.Context, shard *roster.Shard) error {
		if first := shard.Saved(); shard.Name == "alice" {
			expect(t, shard.Flush(), nil)
			shard.ReportLoad(math.NaN())
			shard.Save(saved)
			expect(t, shard.Flush(), nil)
			shard.Save(roster.OffsetAndMetadata{Offset: 6})
			expect(t, shard.Flush() != nil, true)
			shard.ReportLoad(math.Inf(1))
			shard.Save(saved)
			expect(t, shard.Flush(), nil)
			starts <- first
		}
		<-ctx.Done()
		return ctx.Err()
	}
	go func() { ended <- worker.Run(ctx) }()
	expect(t, <-starts, roster.OffsetAndMetadata{})
	owner, err := node.Client.Owner(ctx, group, "bots/alice")
	expect(t, err, nil)
	expect(t, owner.Address, "here:80")

	watching, enough := context.WithCancel(ctx)
	expect(t, node.Client.Watch(watching, group, func(owners map[string]*roster.Owner) {
		if owners["bots/bob"] != nil {
			expect(t, node.Client.DeleteShards(ctx, "bots", "bob"), nil)
		} else {
			expect(t, owners, map[string]*roster.Owner{"bots/alice": owner})
			enough()
		}
	}), context.Canceled)

	expect(t, node.Expire(ctx, owner.Member), nil)
	expect(t, <-starts, saved)
	stop()
	expect(t, <-ended, nil)
	owner, err = node.Client.Owner(background, group, "bots/alice")
	expect(t, owner == nil && err == nil, true)
}

func TestWorkThatFailsOrFinishesAnOpenShardIsCalledAgain(t *testing.T) {
	_, worker := start(t)
	ctx, stop := context.WithCancel(background)
	calls := map[string]*atomic.Int32{"alice": {}, "bob": {}}
	var times sync.Map
	expect(t, worker.Client.CreateShards(ctx, "bots", "carol"), nil)
	worker.Work = func(_ context.Context, shard *roster.Shard) error {
		if shard.Name == "carol" { // Work is called again with a response, which must not be held.
			for ; shard.IsMine(); time.Sleep(100 * time.Millisecond) {
				expect(t, shard.Flush(), nil)
			}
			return nil
		}
		if last, ok := times.Load(shard); ok {
			expect(t, time.Since(last.(time.Time)) > 900*time.Millisecond, true)
		}
		times.Store(shard, time.Now())
		if calls[shard.Name].Add(1); calls["alice"].Load() > 1 && calls["bob"].Load() > 1 {
			stop()
		}
		if shard.Name == "bob" {
			shard.Finish()
			runtime.Goexit() // as t.Fatal does
		}
		return errors.New("a test")
	}
	expect(t, worker.Run(ctx), nil)
}

func TestShardsWaitForTheNextWorkerOfAName(t *testing.T) {
	node, worker := start(t)
	ctx, stop := context.WithCancel(background)
	worker.Name, worker.Back = "a", 5*time.Minute
	worker.Work = func(context.Context, *roster.Shard) error { stop(); return nil }
	expect(t, worker.Run(ctx), nil)
	var result struct{ Shards map[string]any }
	path := "/v1/groups/night%20crew/members/00000000-0000-4000-8000-000000000000"
	stranger := map[string]any{"version": 0, "topics": worker.Topics}
	expect(t, node.Client.Call(background, "PUT", path, stranger, &result), nil)
	expect(t, len(result.Shards) < 2, true)
}

func TestWhatIsSavedAfterAReleaseIsNotFlushed(t *testing.T) {
	node, worker := start(t)
	ctx, stop := context.WithCancel(background)
	shards := map[string]chan *roster.Shard{
		"alice": make(chan *roster.Shard), "bob": make(chan *roster.Shard)}
	worker.Work = func(ctx context.Context, shard *roster.Shard) error {
		shards[shard.Name] <- shard
		<-ctx.Done()
		return nil
	}
	go func() {
		defer stop()
		alice, bob := <-shards["alice"], <-shards["bob"]
		path := "/v1/topics/bots/shards/bob?wait_ms=1000"
		for owner := new(roster.Owner); owner != nil; {
			node.Client.Call(ctx, "DELETE", path, nil, nil)
			owner, _ = node.Client.Owner(ctx, group, "bots/bob")
		}
		for _, shard := range []*roster.Shard{alice, bob} {
			shard.Save(roster.OffsetAndMetadata{Offset: 1})
			expect(t, shard.Flush() == nil, shard == alice)
		}
	}()
	expect(t, worker.Run(ctx), nil)
}

func TestALeaderThatFailsIsNotAskedAgainAtOnce(t *testing.T) {
	var asked []string // The list has each node once, however it was spelt.
	var lock sync.Mutex
	serve := func(name, leader string) string {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			lock.Lock()
			defer lock.Unlock()
			if asked = append(asked, name); leader == "" {
				w.WriteHeader(503)
			} else if len(asked) == 1 {
				w.Header().Set("Location", "http://"+leader+"/v1/")
				w.WriteHeader(307)
				w.Write([]byte(`{"code": 41}`))
			} else {
				w.Write([]byte("{}"))
			}
		}))
		t.Cleanup(node.Close)
		return node.Listener.Addr().String()
	}
	leader := serve("leader", "")
	client := roster.NewClient(serve("other", leader), leader)
	expect(t, client.Call(background, "GET", "/v1/", nil, nil), nil)
	lock.Lock()
	defer lock.Unlock()
	expect(t, asked, []string{"other", "leader", "other"})
}

func TestAWatchdogTakesOnlyWholeLines(t *testing.T) {
	node := rostertest.Start(t)
	program, _ := os.Executable()
	whole := `{"HasLeft": true, "Nodes": ["` + node.Workers + `"]}` + "\n"
	for _, messages := range []string{"", whole + `{"KillAt": 1, "Nodes": ["127.0"]}`} {
		t.Setenv("ROSTER_LEAVE_PATH", "/v1/groups/g/members/00000000-0000-4000-8000-000000000000")
		watchdog := exec.Cmd{Path: program, Args: []string{"roster-watchdog"},
			Stdin: strings.NewReader(messages)}
		said, err := watchdog.CombinedOutput()
		expect(t, err, nil)
		expect(t, string(said), "\x00")
	}
}

func TestAClientNeedsANode(t *testing.T) {
	defer func() { expect(t, recover(), "roster: at least one node is required") }()
	roster.NewClient()
}

func TestAWatchdogThatDoesNotStartIsAnError(t *testing.T) {
	_, worker := start(t)
	t.Setenv("GOMEMLIMIT", "no number")
	expect(t, strings.Contains(worker.Run(background).Error(), "did not start"), true)
}

func TestAMistakeEndsTheWorker(t *testing.T) {
	_, worker := start(t)
	worker.Session = time.Millisecond
	var rejected *roster.Error
	expect(t, errors.As(worker.Run(background), &rejected) && rejected.Status == 400, true)
}
