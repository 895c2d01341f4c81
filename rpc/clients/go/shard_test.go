package roster_test

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roster"
	"roster/rostertest"
)

// exposeAlice makes the worker idle, and yields bots/alice whenever work on it begins.
func exposeAlice(worker *roster.Worker) <-chan roster.Shard {
	shards := make(chan roster.Shard, 1)
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		if shard.Name() == "alice" {
			shards <- shard
		}
		return idle(ctx, shard)
	}
	return shards
}

func TestTheFakeShardBehavesLikeARealOne(t *testing.T) {
	_, worker := start(t)
	shards := exposeAlice(worker)
	stop := run(t, worker)
	t.Run("real", func(t *testing.T) { checkShard(t, <-shards, stop) })

	fake := rostertest.NewFakeShard(rostertest.FakeShardConfig{ID: "bots/alice"})
	t.Run("fake", func(t *testing.T) { checkShard(t, fake, fake.Lose) })
}

func checkShard(t *testing.T, shard roster.Shard, lose func()) {
	expect(t, shard.Topic()+"/"+shard.Name(), "bots/alice")
	expect(t, shard.Position(), roster.Position{})
	expect(t, shard.Flush(background), nil)

	longest := strings.Repeat("x", 4096)
	expect(t, shard.Save(roster.Position{Offset: 1, Text: longest}), nil)
	for _, invalid := range []roster.Position{
		{Offset: -1},
		{Text: "\x00"},
		{Text: "\xff"},
		{Text: longest + "x"},
		{Text: longest[4:], Timestamp: time.UnixMilli(1)},
	} {
		expectError(t, shard.Save(invalid), roster.ErrInvalidPosition)
	}
	expect(t, shard.Position().Text, longest)

	shard.ReportLoad(math.NaN())
	expect(t, commit(background, shard, 7), nil)
	expectError(t, commit(background, shard, 6), roster.ErrOffsetRejected)
	shard.ReportLoad(math.Inf(1))
	expect(t, commit(background, shard, 8), nil)

	cancelled, cancel := context.WithCancel(background)
	cancel()
	expectError(t, shard.Sleep(cancelled, time.Hour), context.Canceled)
	expect(t, shard.Sleep(background, time.Millisecond), nil)

	lose()
	expect(t, shard.IsMine(), false)
	expectError(t, shard.Sleep(background, time.Hour), roster.ErrShardLost)
	expectError(t, commit(background, shard, 1<<62), roster.ErrShardLost)
}

func TestAFlushedOffsetOutlastsASession(t *testing.T) {
	node, worker := start(t)
	shards := exposeAlice(worker)
	run(t, worker)
	saved := roster.Position{Offset: 7, Text: "page \"4\"\n\\ é", Timestamp: time.UnixMilli(1700)}
	first := <-shards
	expect(t, first.Save(saved), nil)
	expect(t, first.Flush(background), nil)

	owner, err := node.Client.Owner(background, group, "bots/alice")
	expect(t, err, nil)
	expect(t, node.Expire(background, owner.MemberID), nil)
	expect(t, (<-shards).Position(), saved)
}

func TestWhatIsSavedAfterAReleaseIsNotFlushed(t *testing.T) {
	node, worker := start(t)
	shards := exposeAlice(worker)
	revoked := make(chan []string, 2)
	worker.OnRevoked = func(ids []string) { revoked <- ids }
	run(t, worker)
	alice := <-shards
	expect(t, node.Client.DeleteShardsAndWait(background, "bots", "alice"), nil)
	<-revoked
	expectError(t, commit(background, alice, 1), roster.ErrShardLost)
}

func TestFlushEndsWithItsContextOrTheLease(t *testing.T) {
	var status atomic.Int32
	status.Store(200)
	node := func(heartbeat) (int, string) { return int(status.Load()), assignment() }
	runScripted(t, roster.Config{}, node, func(ctx context.Context, shard roster.Shard) {
		status.Store(503)
		brief, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		expectError(t, commit(brief, shard, 1), context.DeadlineExceeded)

		status.Store(410)
		expectError(t, shard.Flush(ctx), roster.ErrShardLost)
	})
}

func TestFlushWaitsThroughAHandover(t *testing.T) {
	_, worker := start(t)
	ctx, stop := context.WithCancel(background)
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		stop()
		<-ctx.Done()
		expect(t, commit(ctx, shard, 1), nil)
		return nil
	}
	expect(t, worker.Run(ctx), nil)
}

func TestSaveKeepsTheClustersLimit(t *testing.T) {
	var heartbeats atomic.Int32
	node := func(heartbeat) (int, string) {
		if heartbeats.Add(1) == 1 {
			return 200, assignment(`"text_max_bytes": 4`)
		}
		return 200, assignment()
	}
	runScripted(t, roster.Config{}, node, func(ctx context.Context, shard roster.Shard) {
		expect(t, shard.Save(roster.Position{Text: "éé"}), nil)
		expect(t, shard.Flush(ctx), nil)
		expectError(t, shard.Save(roster.Position{Text: "ééx"}), roster.ErrInvalidPosition)
	})
}

func TestARejectedOffsetDoesNotUndoAFinish(t *testing.T) {
	node := func(h heartbeat) (int, string) {
		if len(h.Offsets) == 0 {
			return 200, assignment()
		}
		return 200, assignment(`"rejected": {"t/a": "too long"}`)
	}
	runScripted(t, roster.Config{}, node, func(ctx context.Context, shard roster.Shard) {
		shard.Finish()
		expectMatch(t, commit(ctx, shard, 1), "rejected: t/a: too long")
		expect(t, shard.IsMine(), false)
	})
}
