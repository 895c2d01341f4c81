package roster

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const lookupWait = 200 * time.Millisecond // before the previous addresses are used
const attemptDelay, maxAttempts = 100 * time.Millisecond, 10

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
	if len(d.known()) > 0 {
		done := make(chan struct{})
		go func() { d.resolve(context.Background(), host); close(done) }()
		sleep(done, lookupWait)
	} else if err := d.resolve(ctx, host); err != nil {
		return nil, err
	}
	type result struct {
		conn net.Conn
		err  error
		i    int
	}
	addresses, results, ended := d.known(), make(chan result), make(chan struct{})
	defer close(ended)
	for started, failed := 0, 0; ; {
		if started < maxAttempts {
			go func(i int) {
				conn, err := new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(addresses[i], port))
				select {
				case results <- result{conn, err, i}:
				case <-ended:
					if err == nil {
						conn.Close()
					}
				}
			}(started % len(addresses))
			started++
		}
		select {
		case <-time.After(attemptDelay):
		case r := <-results:
			if r.err == nil {
				d.demote(addresses[:r.i])
				return r.conn, nil
			} else if failed++; failed == started && started >= min(len(addresses), maxAttempts) {
				return nil, r.err
			}
		}
	}
}
