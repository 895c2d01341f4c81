package roster_test

import (
	"context"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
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
	defer stop()
	router := node.Client.Router(ctx, group)
	brief, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	err := router.Call(brief, "bots/alice", nil)
	expectError(t, err, roster.ErrNotOwner)
	expectError(t, err, context.DeadlineExceeded)

	ended := make(chan error)
	go func() { ended <- worker.Run(ctx) }()
	calls := 0
	err = router.Call(ctx, "bots/alice", func(_ context.Context, owner roster.Owner) error {
		calls++
		if calls == 1 {
			return roster.ErrNotOwner
		}
		fail := func(context.Context, roster.Shard) error { return io.EOF }
		return worker.Hold(ctx, "bots/alice", owner.OwnerEpoch, fail)
	})
	expectError(t, err, io.EOF)
	stop()
	expect(t, <-ended, nil)
}

func TestTheRouterRetriesOnlyWhatFailsWhileConnecting(t *testing.T) {
	node, _ := start(t)
	joinByHand(t, node.Client, "here:80")
	failure := func(op string, number syscall.Errno) error {
		return &url.Error{Op: "Post", Err: &net.OpError{Op: op, Err: os.NewSyscallError(op, number)}}
	}
	failures := []error{
		failure("dial", syscall.ECONNREFUSED),
		failure("dial", syscall.EHOSTUNREACH),
		failure("read", syscall.EHOSTUNREACH),
	}
	calls := 0
	send := func(context.Context, roster.Owner) error {
		calls++
		return failures[calls-1]
	}
	err := node.Client.Router(t.Context(), group).Call(t.Context(), "bots/alice", send)
	expectError(t, err, failures[2])
}
