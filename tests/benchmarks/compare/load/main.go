// Command load drives every system of the comparison with the same loop.
//
// Its clients acquire their shards, and save rising offsets. It prints "start", measures until it
// reads a line, and prints "stop". After another line it reads all offsets back, and prints its
// result as JSON. A failed request or a wrong offset ends it with status 1.
//
// With -failover, it measures one save after the first line, including its retries.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	setupTimeout = 2 * time.Minute
	setupClients = 500 // that connect or read at once
	ramp         = 500 * time.Millisecond
)

var (
	protocol  = flag.String("protocol", "", "kafka, floor, worker, poller, etcd, redis or postgresql")
	addresses = flag.String("addresses", "", "HOST:PORT,...")
	admin     = flag.String("admin", "", "HOST:PORT of the leader's admin API, for pollers")
	session   = flag.Duration("session", 10*time.Minute, "the timeout of sessions and leases")
	prefix    = flag.String("name", "load", "client i is called NAME-i")
	count     = flag.Int("clients", 1, "clients, each with one request in flight")
	shards    = flag.Int("shards", 1, "offsets in each request")
	renews    = flag.Bool("renew", false, "each request also renews the client's lease")
	rate      = flag.Int("rate", 0, "requests per second of all clients; 0: a closed loop")
	failover  = flag.Bool("failover", false, "wait for one save instead of measuring many")
)

// An owner holds the lease on some shards in one system.
type owner interface {
	// save stores the offset for each shard. The server checks that the client still owns it.
	save(ctx context.Context, offset int64) error
	// read returns the offsets that the server has stored.
	read(ctx context.Context) ([]int64, error)
}

var protocols = map[string]func(ctx context.Context, name string) (owner, error){
	"kafka": newConsumer, "floor": newFloorClient, "worker": newWorker, "poller": newPoller,
	"etcd": newEtcdOwner, "redis": newRedisOwner, "postgresql": newPostgresOwner,
}

type client struct {
	owner
	name      string
	offset    int64 // the last acknowledged one
	latencies []time.Duration
}

var running, measuring, responded, stopped atomic.Bool

func servers() []string { return strings.Split(*addresses, ",") }

// interval is the time between the requests of one client, or 0 in a closed loop.
func interval() time.Duration {
	if *rate == 0 {
		return 0
	}
	return time.Duration(*count) * time.Second / time.Duration(*rate)
}

func shardNames(prefix string) []string {
	names := make([]string, *shards)
	for i := range names {
		names[i] = fmt.Sprintf("%s/shard-%d", prefix, i)
	}
	return names
}

func (c *client) check(err error) {
	if err != nil {
		log.Fatalf("%s, client %s: %v", *protocol, c.name, err)
	}
}

// open acquires the shards, and continues after the offsets of an earlier run with this name.
func (c *client) open(i int) {
	ctx, cancel := context.WithTimeout(context.Background(), setupTimeout)
	defer cancel()
	var err error
	c.name = fmt.Sprintf("%s-%d", *prefix, i)
	c.owner, err = protocols[*protocol](ctx, c.name)
	c.check(err)
	offsets, err := c.read(ctx)
	c.check(err)
	if len(offsets) > 0 && offsets[0] > 0 {
		c.offset = offsets[0]
	}
	c.check(c.advance(ctx))
}

func (c *client) advance(ctx context.Context) error {
	err := c.save(ctx, c.offset+1)
	if err == nil {
		c.offset++
	}
	return err
}

// run saves at each interval from due on, or back to back if the interval is 0. If a request has
// to wait for the previous one, that counts as latency, which avoids coordinated omission.
func (c *client) run(due time.Time, interval time.Duration, stop <-chan struct{}) {
	for ; !stopped.Load(); due = due.Add(interval) {
		begun := due
		if interval == 0 {
			begun = time.Now()
		} else if wait := time.Until(due); wait > 0 {
			select {
			case <-stop:
				return
			case <-time.After(wait):
				begun = time.Now()
			}
		}
		c.check(c.advance(context.Background()))
		if measuring.Load() {
			c.latencies = append(c.latencies, time.Since(begun))
			responded.Store(true)
		}
	}
}

func (c *client) verify(int) {
	ctx, cancel := context.WithTimeout(context.Background(), setupTimeout)
	defer cancel()
	offsets, err := c.read(ctx)
	c.check(err)
	correct := len(offsets) == *shards
	for _, offset := range offsets {
		correct = correct && offset == c.offset
	}
	if !correct {
		c.check(fmt.Errorf("offset %d was acknowledged, but %v is stored", c.offset, offsets))
	}
	if p, ok := c.owner.(*poller); ok {
		c.check(p.leave())
	}
}

// each calls f for all clients, at most limit at once, and waits for them.
func each(clients []client, limit int, f func(c *client, i int)) {
	var done sync.WaitGroup
	slots := make(chan struct{}, limit)
	for i := range clients {
		slots <- struct{}{}
		done.Add(1)
		go func(i int) {
			defer done.Done()
			f(&clients[i], i)
			<-slots
		}(i)
	}
	done.Wait()
}

func measure(clients []client) map[string]float64 {
	var elapsed time.Duration
	var all []time.Duration
	polls := *protocol == "poller"
	stop := make(chan struct{})
	running.Store(true)
	go func() {
		if polls {
			time.Sleep(interval()) // until the first polls end
		}
		time.Sleep(ramp)
		begun := time.Now()
		measuring.Store(true)
		fmt.Println("start")
		fmt.Scanln()
		for !responded.Load() {
			time.Sleep(time.Millisecond)
		}
		measuring.Store(false)
		elapsed = time.Since(begun)
		fmt.Println("stop")
		if polls {
			all = timesUntilDurable()
		}
		stopped.Store(true)
		close(stop)
	}()
	first := time.Now()
	each(clients, len(clients), func(c *client, i int) {
		c.run(first.Add(interval()*time.Duration(i)/time.Duration(len(clients))), interval(), stop)
	})
	requests := 0
	for _, c := range clients {
		requests += len(c.latencies)
		if !polls {
			all = append(all, c.latencies...)
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i] < all[j] })
	return map[string]float64{
		"requests": float64(requests),
		"rate":     float64(requests) / elapsed.Seconds(),
		"p50_ms":   all[len(all)/2].Seconds() * 1000,
		"p99_ms":   all[len(all)*99/100].Seconds() * 1000,
	}
}

func measureFailover(c *client) map[string]float64 {
	fmt.Println("start")
	fmt.Scanln()
	for begun := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		// The timeout grows, so that a slow machine also succeeds.
		timeout := 100*time.Millisecond + time.Since(begun)/50
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		err := c.advance(ctx)
		cancel()
		if err == nil || time.Since(begun) > setupTimeout {
			c.check(err)
			fmt.Println("stop")
			return map[string]float64{"seconds": time.Since(begun).Seconds()}
		}
	}
}

func main() {
	flag.Parse()
	if protocols[*protocol] == nil {
		flag.Usage()
		os.Exit(2)
	}
	debug.SetGCPercent(800) // leaves more of the CPU to the servers
	clients := make([]client, *count)
	each(clients, setupClients, (*client).open)
	var result map[string]float64
	if *failover {
		result = measureFailover(&clients[0])
	} else {
		result = measure(clients)
	}
	fmt.Scanln()
	if *protocol != "floor" {
		each(clients, setupClients, (*client).verify)
	}
	json.NewEncoder(os.Stdout).Encode(result)
}
