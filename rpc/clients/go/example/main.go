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

func work(_ context.Context, shard *roster.Shard) error {
	for offset := shard.Saved().Offset; shard.IsMine(); offset++ {
		fmt.Println(shard.Name, "is at", offset)
		shard.Save(roster.OffsetAndMetadata{Offset: offset + 1})
		shard.Sleep(time.Second)
	}
	return nil
}

func serveProbes(port string, worker *roster.Worker) {
	http.HandleFunc("/livez", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !worker.Status().Ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	log.Fatal(http.ListenAndServe(":"+port, nil))
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	nodes := os.Args[1:]
	if len(nodes) == 0 {
		nodes = []string{"127.0.0.1:9095"}
	}
	client := roster.NewClient(nodes...)
	worker := roster.Worker{Client: client, Group: "crew", Topics: []string{"bots"}, Work: work}
	if port := os.Getenv("PROBE_PORT"); port != "" {
		go serveProbes(port, &worker)
	}
	if err := client.CreateShards(ctx, "bots", "alice", "bob", "carol", "dave"); err != nil {
		log.Fatal(err)
	}
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
