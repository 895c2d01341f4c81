// Example counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"roster"
)

func work(_ context.Context, shard *roster.Shard) error {
	for offset := shard.Saved().Offset; shard.IsMine(); offset++ {
		fmt.Println(shard.Name, "is at", offset)
		shard.Save(roster.OffsetAndMetadata{Offset: offset + 1})
		shard.Sleep(time.Second)
	}
	return nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	nodes := os.Args[1:]
	if len(nodes) == 0 {
		nodes = []string{"127.0.0.1:9095"}
	}
	client := roster.NewClient(nodes...)
	if err := client.CreateShards(ctx, "bots", "alice", "bob", "carol", "dave"); err != nil {
		log.Fatal(err)
	}
	worker := roster.Worker{Client: client, Group: "crew", Topics: []string{"bots"}, Work: work}
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
