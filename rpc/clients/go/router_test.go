package roster_test

import (
	"context"
	"errors"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"roster"
)

func TestKeysAreHashedAsByKafka(t *testing.T) {
	vectors, err := os.ReadFile("../conformance/shard_for.csv")
	expect(t, err, nil)
	for _, line := range strings.Fields(string(vectors))[1:] {
		row := strings.Split(line, ",")
		count, _ := strconv.Atoi(row[0])
		expect(t, roster.ShardFor("t", row[2], count), "t/"+row[1])
	}
}

func TestTheRouterRetriesOnlyAMissingOrWrongOwner(t *testing.T) {
	node, worker := start(t)
	ctx, stop := context.WithCancel(background)
	router, ended := node.Client.Router(ctx, group), make(chan error)
	brief, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	err := router.Call(brief, "bots/alice", nil)
	expect(t, errors.Is(err, roster.ErrNotOwner) && errors.Is(err, context.DeadlineExceeded), true)

	worker.Work = func(ctx context.Context, _ *roster.Shard) error { <-ctx.Done(); return nil }
	go func() { ended <- worker.Run(ctx) }()
	var calls, epoch int64
	expect(t, router.Call(ctx, "bots/alice", func(owner roster.Owner) error {
		calls, epoch = calls+1, owner.OwnerEpoch
		if calls == 1 || worker.Shard("bots/alice", epoch) == nil {
			return roster.ErrNotOwner
		}
		return io.EOF
	}), io.EOF)
	expect(t, worker.Shard("bots/alice", epoch-1) == nil, true)
	stop()
	expect(t, worker.Shard("bots/alice", epoch) == nil, true)
	expect(t, <-ended, nil)
}

func TestAWatchFollowsItsGroupToAClusterWithLowerVersions(t *testing.T) {
	startWithOwner := func(t *testing.T, address string) string {
		node, _ := start(t)
		path := "/v1/groups/crew/members/00000000-0000-4000-8000-000000000001"
		heartbeat := map[string]any{
			"version": 0, "topics": []string{"bots"}, "session_ms": 300000, "address": address}
		expect(t, node.Client.Call(background, "PUT", path, heartbeat, nil), nil)
		return node.Workers
	}
	ctx, stop := context.WithCancel(background)
	defer stop()
	older, addresses := startWithOwner(t, "to:80"), make(chan string, 2)
	t.Run("the newer cluster ends with this subtest", func(t *testing.T) {
		client := roster.NewClient(startWithOwner(t, "from:80"), older)
		go client.Watch(ctx, "crew", func(owners map[string]*roster.Owner) {
			addresses <- owners["bots/alice"].Address
		})
		expect(t, <-addresses, "from:80")
	})
	expect(t, <-addresses, "to:80")
}
