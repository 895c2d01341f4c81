package roster_test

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
	"roster/rostertest"
)

// This worker has a shard for each tenant, serves probes and metrics, and hands over on SIGTERM.
func ExampleWorker() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := roster.NewClient(roster.Config{Nodes: []string{"127.0.0.1:9095"}})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	listTenants := func(context.Context) ([]roster.ShardSpec, error) {
		return roster.ShardSpecs("alice", "bob"), nil // Query your database here.
	}
	worker := &roster.Worker{
		Client:     client,
		Group:      "billing",
		Topics:     []string{"tenants"},
		SyncShards: []roster.ShardSync{{Topic: "tenants", List: listTenants}},
		Work: func(ctx context.Context, shard roster.Shard) error {
			for {
				fmt.Println("polling", shard.Name())
				if err := shard.Sleep(ctx, time.Minute); err != nil {
					return err
				}
			}
		},
	}
	server := &http.Server{Addr: ":8080", Handler: worker.HealthHandler()}
	if err := roster.ListenAndServe(ctx, server, worker); err != nil {
		log.Fatal(err)
	}
}

// This work commits before it acts, so that no invoice is sent twice.
func ExampleWorkFunc() {
	work := func(ctx context.Context, shard roster.Shard) error {
		for shard.IsMine() {
			invoice := shard.Position().Offset
			if err := shard.Save(roster.Position{Offset: invoice + 1}); err != nil {
				return err
			}
			if err := shard.Flush(ctx); err != nil {
				return fmt.Errorf("claiming invoice %d: %w", invoice, err)
			}
			fmt.Println("sending invoice", invoice)
		}
		return nil
	}

	shard := rostertest.NewFakeShard(rostertest.FakeShardConfig{RevokeAfterSaves: 2})
	if err := work(shard.Context(), shard); err != nil {
		log.Fatal(err)
	}
	// Output:
	// sending invoice 0
	// sending invoice 1
}

func ExampleShardFor() {
	fmt.Println(roster.ShardFor("users", "foobar", 8))
	// Output: users/6
}
