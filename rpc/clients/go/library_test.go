package roster_test

// What the conformance suite does not reach.

import (
	"context"
	"errors"
	"math"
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

func start(t *testing.T) (*rostertest.Throwaway, roster.Worker) {
	node := rostertest.Start(t)
	expect(t, node.Client.CreateShards(background, "bots", "alice", "bob"), nil)
	return node, roster.Worker{Client: node.Client, Group: group, Topics: []string{"bots"},
		Options: map[string]any{"address": "here:80", "session_ms": 300000}}
}

func TestOwnersAreSeenAndFlushedProgressOutlastsASession(t *testing.T) {
	node, worker := start(t)
	ctx, stop := context.WithCancel(background)
	saved := roster.Position{Offset: 7, Text: "page \"4\"\n\\ é", TimeMs: 1700}
	starts, ended := make(chan roster.Position), make(chan error)
	worker.Work = func(ctx context.Context, shard *roster.Shard) error {
		if first := shard.Position(); shard.Name == "alice" {
			expect(t, shard.Flush(), nil)
			shard.ReportLoad(math.NaN())
			shard.Save(roster.Position{Offset: 7, Text: strings.Repeat("x", 5000)})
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
	expect(t, <-starts, roster.Position{})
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
		if shard.Name == "carol" { // Work is called again with an answer, which must not be held.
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
	worker.Options["name"], worker.Back = "a", 5*time.Minute
	worker.Work = func(context.Context, *roster.Shard) error { stop(); return nil }
	expect(t, worker.Run(ctx), nil)
	var told struct{ Shards map[string]any }
	path := "/v1/groups/night%20crew/members/00000000-0000-4000-8000-000000000000"
	stranger := map[string]any{"version": 0, "topics": worker.Topics}
	expect(t, node.Client.Call(background, "PUT", path, stranger, &told), nil)
	expect(t, len(told.Shards) < 2, true)
}

func TestAKeeperThatDoesNotStartIsAnError(t *testing.T) {
	_, worker := start(t)
	t.Setenv("GOMEMLIMIT", "no number")
	expect(t, strings.Contains(worker.Run(background).Error(), "did not start"), true)
}

func TestAMistakeEndsTheWorker(t *testing.T) {
	_, worker := start(t)
	worker.Options["session_ms"] = 1
	var refused *roster.Error
	expect(t, errors.As(worker.Run(background), &refused) && refused.Status == 400, true)
}
