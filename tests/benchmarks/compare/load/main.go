// Command load drives every system of the comparison with the same loop.
//
// It prepares an operation, and repeats it. It prints "start", measures until it reads a line, and
// prints "stop". After another line it checks what the system has stored, and prints its result as
// JSON. A failed request or a wrong response ends it with status 1.
//
// With -failover, it measures one request after the first line, including its retries.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

const (
	setupTimeout = 2 * time.Minute
	setupClients = 500 // that connect or read at once
)

var (
	protocol  = flag.String("protocol", "", "kafka, floor, worker, poller, etcd, redis or postgresql")
	operation = flag.String("operation", "save", "save, read, renew, list, describe or rebalance")
	addresses = flag.String("addresses", "", "HOST:PORT,...")
	admin     = flag.String("admin", "", "HOST:PORT of the leader's admin API, for pollers")
	session   = flag.Duration("session", 30*time.Minute, "the timeout of sessions and leases")
	prefix    = flag.String("name", "load", "client i is called NAME-i")
	count     = flag.Int("clients", 1, "clients, each with at most one request in flight")
	shards    = flag.Int("shards", 1, "offsets in each request")
	renews    = flag.Bool("renew", false, "each save also renews the client's lease")
	rate      = flag.Int("rate", 0, "requests per second of all clients; 0: a closed loop")
	failover  = flag.Bool("failover", false, "wait for one request instead of measuring many")
)

// A request performs an operation once, and checks the response.
type request func(ctx context.Context) error

// A load is an operation that is ready to be measured. Its requests are repeated concurrently.
type load struct {
	requests []request
	finish   func() // checks the final state, and cleans up
}

var operations = map[string]func() load{
	"save":      func() load { return ownersLoad((*client).advance) },
	"read":      func() load { return ownersLoad((*client).verify) },
	"renew":     func() load { return ownersLoad((*client).renew) },
	"list":      func() load { return groupsLoad(listRequest) },
	"describe":  func() load { return groupsLoad(describeRequest) },
	"rebalance": rebalanceLoad,
}

func servers() []string { return strings.Split(*addresses, ",") }

func check(err error) {
	if err != nil {
		log.Fatalf("%s, %s: %v", *protocol, *operation, err)
	}
}

// setUp calls f concurrently for all items, which must succeed, and waits for it.
func setUp[T any](items []T, f func(item T, ctx context.Context) error) {
	var done sync.WaitGroup
	slots := make(chan struct{}, setupClients)
	for i, item := range items {
		slots <- struct{}{}
		done.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), setupTimeout)
			defer cancel()
			if err := f(item, ctx); err != nil {
				check(fmt.Errorf("client %d: %w", i, err))
			}
			<-slots
		})
	}
	done.Wait()
}

func main() {
	flag.Parse()
	if protocols[*protocol] == nil || operations[*operation] == nil {
		flag.Usage()
		os.Exit(2)
	}
	debug.SetGCPercent(800) // leaves more of the CPU to the servers
	load := operations[*operation]()
	var result map[string]float64
	if *failover {
		result = measureFailover(load.requests[0])
	} else {
		result = measure(load.requests)
	}
	fmt.Scanln()
	load.finish()
	json.NewEncoder(os.Stdout).Encode(result)
}
