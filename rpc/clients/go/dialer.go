package roster

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"
)

const (
	lookupWait   = 200 * time.Millisecond // before the previous addresses are used
	attemptDelay = 100 * time.Millisecond // between the starts of two connection attempts
	maxAttempts  = 10

	// A late answer serves as the lookup of the connections that are opened within this time. That
	// covers the attempt which the request is making at another node when the answer arrives.
	lateAnswerValidity = 2 * requestTimeout
)

var lookupHost = net.DefaultResolver.LookupHost

// dialer connects to a host name, by the rule "connect" of docs/reference/workers.md.
type dialer struct {
	host      string
	isNumeric bool

	sync.Mutex
	addresses []string // the last answer for the name, the preferred address first
	pending   *lookup  // Connections share it, so that a silent DNS server piles nothing up.

	isOverdue bool          // A request has given up waiting for the pending lookup.
	lateUntil time.Duration // Until then, addresses is a late answer; a result of now.
}

// lookup is one resolution of a name. Read its result only after done is closed.
type lookup struct {
	done  chan struct{}
	found []string
	err   error
}

func finishedLookup(found []string, err error) *lookup {
	l := &lookup{done: make(chan struct{}), found: found, err: err}
	close(l.done)
	return l
}

func (l *lookup) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// newDialer takes a node's URL. If that is invalid, its requests fail before they dial.
func newDialer(node string) *dialer {
	d := new(dialer)
	if parsed, err := url.Parse(node); err == nil {
		d.host = parsed.Hostname()
	}
	if _, err := netip.ParseAddr(d.host); err == nil {
		d.isNumeric = true
		d.addresses = []string{d.host}
	}
	return d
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

// startLookup resolves the name in the background. If that fails, the last answer stays.
func (d *dialer) startLookup() *lookup {
	d.Lock()
	defer d.Unlock()
	if d.pending == nil {
		d.pending = &lookup{done: make(chan struct{})}
		go d.resolve(d.pending)
	}
	return d.pending
}

// keepLateAnswer keeps the answer of the pending lookup for the retry of a request that has given
// up on it.
func (d *dialer) keepLateAnswer() {
	d.Lock()
	defer d.Unlock()
	d.isOverdue = d.pending != nil
}

func (d *dialer) hasLateAnswer() bool {
	d.Lock()
	defer d.Unlock()
	return now() < d.lateUntil
}

func (d *dialer) dropLateAnswer() {
	d.Lock()
	defer d.Unlock()
	d.lateUntil = 0
}

func (d *dialer) resolve(l *lookup) {
	defer close(l.done)
	l.found, l.err = lookupHost(context.Background(), d.host)

	d.Lock()
	defer d.Unlock()
	d.pending = nil
	if l.err == nil {
		addresses := slices.Clone(l.found)
		sortLike(addresses, d.addresses) // DNS servers shuffle them.
		d.addresses = addresses
		if d.isOverdue {
			d.lateUntil = now() + lateAnswerValidity
		}
	}
	d.isOverdue = false
}

// connectToAny starts overlapping attempts, and returns the first connection. It tries an address
// more than once, since a virtual address may lead to another machine each time.
func (d *dialer) connectToAny(ctx context.Context, network, port string) (conn net.Conn,
	address string, err error) {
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
				return r.conn, addresses[r.index], nil
			}
			failed++
			hasTriedAll := started >= min(len(addresses), maxAttempts)
			if hasTriedAll && failed == started {
				return nil, "", r.err
			}
		}
	}
}
