// Command library is the worker of ../../handover.py that uses Roster's library for Go.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"roster"

	"roster.test/compare/workers/event"
)

func work(ctx context.Context, shard roster.Shard) error {
	offset := shard.Position().Offset
	event.Print("start", shard.OwnerEpoch(), offset)
	for shard.IsMine() && ctx.Err() == nil {
		shard.Sleep(ctx, time.Minute) // its error only repeats the condition
	}
	err := shard.Save(roster.Position{Offset: offset + 1})
	event.Print("end", shard.OwnerEpoch(), offset+1)
	return err
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client, err := roster.NewClient(roster.Config{Nodes: os.Args[1:2]})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	worker := roster.Worker{Client: client, Group: os.Args[2], Topics: []string{"single"}, Work: work}
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
