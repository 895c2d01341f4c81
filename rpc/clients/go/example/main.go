// Example counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"roster"
)

func work(ctx context.Context, shard roster.Shard) error {
	for offset := shard.Position().Offset; shard.IsMine(); offset++ {
		fmt.Println(shard.Name(), "is at", offset)
		if err := shard.Save(roster.Position{Offset: offset + 1}); err != nil {
			return err
		}
		if err := shard.Sleep(ctx, time.Second); err != nil {
			return err
		}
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
	client, err := roster.NewClient(roster.Config{Nodes: nodes})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	worker := roster.Worker{Client: client, Group: "crew", Topics: []string{"bots"}, Work: work}
	if port := os.Getenv("PROBE_PORT"); port != "" {
		go func() { log.Fatal(http.ListenAndServe(":"+port, worker.HealthHandler())) }()
	}
	if err := client.CreateShards(ctx, "bots", "alice", "bob", "carol", "dave"); err != nil {
		log.Fatal(err)
	}
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
