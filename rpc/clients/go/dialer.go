package roster

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	lookupWait   = 200 * time.Millisecond // before the previous addresses are used
	attemptDelay = 100 * time.Millisecond // between the starts of two connection attempts
	maxAttempts  = 10
)

var lookupHost = net.DefaultResolver.LookupHost

// dialer connects to a host name, by the rule "connect" of docs/reference/workers.md.
type dialer struct {
	sync.Mutex
	addresses []string // the preferred one first
}

func (d *dialer) known() []string {
	d.Lock()
	defer d.Unlock()
	return slices.Clone(d.addresses)
}

func (d *dialer) demote(addresses []string) {
	d.Lock()
	defer d.Unlock()
	sortLike(d.addresses, addresses)
}

// sortLike moves the items that are in order to the end, in that order.
func sortLike(items, order []string) {
	slices.SortStableFunc(items, func(a, b string) int {
		return slices.Index(order, a) - slices.Index(order, b)
	})
}

func (d *dialer) resolve(ctx context.Context, host string) error {
	found, err := lookupHost(ctx, host)
	if err == nil {
		d.Lock()
		defer d.Unlock()
		sortLike(found, d.addresses) // DNS servers shuffle them.
		d.addresses = found
	}
	return err
}

func (d *dialer) dial(ctx context.Context, network, target string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(target)
	if err := d.refresh(ctx, host); err != nil {
		return nil, err
	}
	return d.connectToAny(ctx, network, port)
}

// refresh looks the host up. Once addresses are known, a slow or failed lookup does not matter.
func (d *dialer) refresh(ctx context.Context, host string) error {
	if len(d.known()) == 0 {
		return d.resolve(ctx, host)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.resolve(context.Background(), host) // A late result serves the next dial.
	}()
	sleep(done, lookupWait)
	return nil
}

// connectToAny starts overlapping attempts, and returns the first connection. It tries an address
// more than once, since a virtual address may lead to another machine each time.
func (d *dialer) connectToAny(ctx context.Context, network, port string) (net.Conn, error) {
	type result struct {
		conn  net.Conn
		err   error
		index int
	}
	addresses := d.known()
	results := make(chan result)
	ended := make(chan struct{})
	defer close(ended)

	connect := func(index int) {
		conn, err := new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(addresses[index], port))
		select {
		case results <- result{conn, err, index}:
		case <-ended:
			if err == nil {
				conn.Close() // Another attempt was faster.
			}
		}
	}

	var started, failed int
	for {
		if started < maxAttempts {
			go connect(started % len(addresses))
			started++
		}
		select {
		case <-time.After(attemptDelay):
		case r := <-results:
			if r.err == nil {
				d.demote(addresses[:r.index])
				return r.conn, nil
			}
			failed++
			hasTriedAll := started >= min(len(addresses), maxAttempts)
			if hasTriedAll && failed == started {
				return nil, r.err
			}
		}
	}
}
