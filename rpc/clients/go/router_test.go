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
