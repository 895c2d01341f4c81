package roster_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"roster"
)

func listOf(names ...string) roster.ListFunc {
	return func(context.Context) ([]roster.ShardSpec, error) {
		return roster.ShardSpecs(names...), nil
	}
}

func expectBots(t *testing.T, client *roster.Client, want ...string) {
	t.Helper()
	got, err := client.ListShards(background, "bots")
	expect(t, err, nil)
	expect(t, got, want)
}

func TestSyncDoesNotApplyAStaleList(t *testing.T) {
	node, _ := start(t)
	tenants := []string{"bob"}
	list := func(ctx context.Context) ([]roster.ShardSpec, error) {
		specs := roster.ShardSpecs(tenants...)
		if len(tenants) == 1 { // Another process overtakes the first call.
			tenants = []string{"alice", "bob", "eve"}
			expect(t, node.Client.CreateShards(ctx, "bots", "eve"), nil)
		}
		return specs, nil
	}
	result, err := node.Client.SyncShards(background, "bots", list)
	expect(t, err, nil)
	expect(t, result.Unlisted, []string{})
	expectBots(t, node.Client, "alice", "bob", "eve")
}

func TestSyncGivesUpAfterFiveConflicts(t *testing.T) {
	node, _ := start(t)
	calls := 0
	list := func(ctx context.Context) ([]roster.ShardSpec, error) {
		calls++
		return roster.ShardSpecs("bob"), node.Client.CreateShards(ctx, "bots", fmt.Sprint("s", calls))
	}
	_, err := node.Client.SyncShards(background, "bots", list)
	expectError(t, err, roster.ErrSyncConflict)
	expect(t, calls, 5)
}

func TestSyncChangesNothingForABadList(t *testing.T) {
	node, _ := start(t)
	partial := func(context.Context) ([]roster.ShardSpec, error) {
		return roster.ShardSpecs("bob"), io.ErrUnexpectedEOF
	}
	_, err := node.Client.SyncShards(background, "bots", partial)
	expectError(t, err, io.ErrUnexpectedEOF)
	_, err = node.Client.SyncShards(background, "bots", listOf())
	expectMatch(t, err, "^400.*empty")
	_, err = node.Client.SyncShards(background, "bots", listOf("in/valid"))
	expectMatch(t, err, "^400")
	expectBots(t, node.Client, "alice", "bob")
}

func TestSyncDefersAShardThatIsBeingDeleted(t *testing.T) {
	node, _ := start(t)
	joinByHand(t, node.Client, "here:80")
	expect(t, node.Client.DeleteShards(background, "bots", "alice"), nil)
	result, err := node.Client.SyncShards(background, "bots", listOf("alice", "eve"))
	expect(t, err, nil)
	expect(t, result.Deferred, []string{"alice"})
}

func TestSyncReportsAndLogsItsChanges(t *testing.T) {
	log, worker := startProxied(t)
	_, err := worker.Client.SyncShards(background, "bots", listOf("bob"))
	expect(t, err, nil)
	result, err := worker.Client.SyncShards(background, "bots", listOf("alice", "eve", "a/b"))
	expect(t, err, nil)
	expect(t, result, roster.SyncResult{
		Created:  []string{"eve"},
		Relisted: []string{"alice"},
		Unlisted: []string{"bob"},
		Deferred: []string{},
		Invalid:  []string{"a/b"},
	})
	expectBots(t, worker.Client, "alice", "eve")
	expectMatch(t, log, `"created shards" topic=bots shards=eve`)
	expectMatch(t, log, `"relisted shards" topic=bots shards=alice`)
	expectMatch(t, log, `"unlisted shards" topic=bots shards=bob`)
	expectMatch(t, log, `WARN msg="skipped invalid shard names" topic=bots shards=a/b`)
}

func TestAWorkerDoesNotWarnBeforeItsFirstSync(t *testing.T) {
	log, worker := startProxied(t)
	hasLogged := func(text string) bool { return strings.Contains(fmt.Sprint(log), text) }
	list := func(context.Context) ([]roster.ShardSpec, error) {
		until(func() bool { return hasLogged("first sync") || hasLogged("WARN") })
		return roster.ShardSpecs("eve"), nil
	}
	worker.Topics = []string{"new"}
	worker.SyncShards = []roster.ShardSync{{Topic: "new", List: list}}
	run(t, worker)
	until(func() bool { return slices.Equal(worker.Shards(), []string{"new/eve"}) })
	expect(t, hasLogged("WARN"), false)
}

func TestAWorkerSyncsRepeatedlyDespiteAPanic(t *testing.T) {
	_, worker := start(t)
	calls := 0
	list := func(context.Context) ([]roster.ShardSpec, error) {
		calls++
		if calls == 1 {
			panic("no database")
		}
		return roster.ShardSpecs("eve"), nil
	}
	worker.Topics = []string{"new"}
	worker.SyncShards = []roster.ShardSync{{Topic: "new", List: list, Interval: time.Second}}
	run(t, worker)
	until(func() bool { return slices.Equal(worker.Shards(), []string{"new/eve"}) })
}

func TestAFailedSyncIsRetriedBeforeTheInterval(t *testing.T) {
	_, worker := start(t)
	calls := 0
	list := func(context.Context) ([]roster.ShardSpec, error) {
		calls++
		if calls == 1 {
			return nil, io.ErrUnexpectedEOF
		}
		return roster.ShardSpecs("eve"), nil
	}
	worker.Topics = []string{"new"}
	worker.SyncShards = []roster.ShardSync{{Topic: "new", List: list, Interval: 24 * time.Hour}}
	run(t, worker)
	until(func() bool { return slices.Equal(worker.Shards(), []string{"new/eve"}) })
}

func syncStream(client *roster.Client, specs ...roster.ShardSpec) (roster.SyncResult, error) {
	list := func(context.Context) ([]roster.ShardSpec, error) { return specs, nil }
	return client.SyncShards(background, "stream", list)
}

func TestSyncSendsAListingWithoutItsAbsentParents(t *testing.T) {
	node, _ := start(t)
	result, err := syncStream(node.Client, roster.StreamShard("b", "a", ""), roster.StreamShard("a"))
	expect(t, err, nil)
	expect(t, result.Created, []string{"a", "b"})

	var page struct{ Shards []struct{ Parents []int } }
	expect(t, node.Client.Call(background, "GET", "/v1/topics/stream/shards", nil, &page), nil)
	expect(t, page.Shards[1].Parents, []int{0})
}

func TestSyncRejectsAnInvalidListing(t *testing.T) {
	node, _ := start(t)
	for message, specs := range map[string][]roster.ShardSpec{
		"mixes":       {roster.StreamShard("a"), {Name: "b"}},
		"has parents": {{Name: "b", Parents: []string{"a"}}},
		"^400":        {roster.StreamShard("a", "b"), roster.StreamShard("b", "a")},
	} {
		_, err := syncStream(node.Client, specs...)
		expectMatch(t, err, message)
	}
}
