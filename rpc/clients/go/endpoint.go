package roster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"
)

const (
	idleTimeout = time.Minute

	// A redirect confirms a numeric address for the connections that are opened within this time.
	// It must end, since the pool replaces a closed connection without any request failing.
	redirectValidity = requestTimeout
)

var errOldRedirect = errors.New("the address is only known from an earlier redirect")

// purpose says where a request may go, by the rule "address" of docs/reference/workers.md. Without
// TLS, an address that the lookup for its connection did not return is only remembered. A node of
// another cluster may have it by now.
type purpose int

const (
	joinOrChange purpose = iota // It must not use a remembered address, so it waits for the lookup.
	readOrLeave                 // It may use one, and waits for the lookup if there is none.
	renew                       // It may use one, and never waits for a slow lookup.
)

// trip is one request's use of an endpoint. A dial runs in a goroutine of the pool, and finds the
// trip in its context under tripKey.
type trip struct {
	purpose purpose
	address atomic.Pointer[string] // of the request's connection; nil if it has got none
}

type tripKey struct{}

// plainConn is a connection without TLS.
type plainConn struct {
	net.Conn
	address string
	lookup  *lookup // It may confirm the address long after the dial.
}

func addressOf(conn net.Conn) string {
	if secured, hasTLS := conn.(*tls.Conn); hasTLS {
		conn = secured.NetConn()
	}
	return conn.(*plainConn).address
}

func isRemembered(conn net.Conn) bool {
	plain, isPlain := conn.(*plainConn)
	if !isPlain {
		return false // The certificate shows whose address it is.
	}
	return !plain.lookup.isDone() || !slices.Contains(plain.lookup.found, plain.address)
}

// endpoint holds the connections to one URL, until a request fails.
type endpoint struct {
	*dialer
	transport      http.Transport
	auth           *authenticator
	isConfigured   bool         // Otherwise it is known from a redirect.
	confirmedUntil atomic.Int64 // by the last redirect to it; a result of now
}

func newEndpoint(auth *authenticator, d *dialer, isConfigured bool) *endpoint {
	e := &endpoint{auth: auth, dialer: d, isConfigured: isConfigured}
	e.transport = http.Transport{
		DialContext: e.dial, DialTLSContext: e.dialTLS, IdleConnTimeout: idleTimeout}
	return e
}

func (e *endpoint) noteRedirect() { e.confirmedUntil.Store(int64(now() + redirectValidity)) }

// roundTrip sends the request. At a remembered address, any response but a success is an error.
func (e *endpoint) roundTrip(req *http.Request, t *trip) (*http.Response, error) {
	var conn net.Conn
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		conn = info.Conn
		address := addressOf(conn)
		t.address.Store(&address)
		// The pool may hand out a connection that was dialed for another purpose. Nothing is written
		// yet, so the pool then takes another one, or the request fails.
		if t.purpose == joinOrChange && isRemembered(conn) {
			conn.Close()
		}
	}}
	// The pool retries by itself if a connection was closed while idle. That one is not the failure.
	trace.GetConn = func(string) { t.address.Store(nil) }
	ctx := httptrace.WithClientTrace(context.WithValue(req.Context(), tripKey{}, t), trace)

	resp, err := e.transport.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		if err := requireConfirmed(ctx, conn, t.purpose); err != nil {
			resp.Body.Close()
			return nil, fmt.Errorf("status %d: %w", resp.StatusCode, err)
		}
	}
	return resp, nil
}

// requireConfirmed fails if a response other than a success came from a remembered address.
func requireConfirmed(ctx context.Context, conn net.Conn, p purpose) error {
	if plain, isPlain := conn.(*plainConn); isPlain && p == readOrLeave {
		select {
		case <-plain.lookup.done: // The node may be faster than DNS that works.
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if isRemembered(conn) {
		return errors.New("no lookup has confirmed the address")
	}
	return nil
}

// retire closes the idle connections, and puts the address of the failed trip last. Running
// requests continue.
func (e *endpoint) retire(failed *trip) {
	e.transport.CloseIdleConnections()
	e.dropLateAnswer()

	// It need not be the first address, since a lookup puts new ones in front.
	if address := failed.address.Load(); address != nil {
		e.demote([]string{*address})
		return
	}
	addresses := e.known()
	e.demote(addresses[:min(1, len(addresses))])
}

// lookUp starts the lookup for a new connection. The configuration or a recent redirect takes its
// place for a numeric address.
func (e *endpoint) lookUp() *lookup {
	if e.hasLateAnswer() {
		return finishedLookup(e.known(), nil)
	}
	if !e.isNumeric {
		return e.startLookup()
	}
	if e.isConfigured || int64(now()) < e.confirmedUntil.Load() {
		return finishedLookup([]string{e.host}, nil)
	}
	return finishedLookup(nil, errOldRedirect)
}

// awaitAddresses waits for the lookup as long as the purpose requires. After a success, the dialer
// has addresses.
func (e *endpoint) awaitAddresses(ctx context.Context, l *lookup, p purpose) error {
	hasNothingElse := p == readOrLeave && len(e.known()) == 0
	if p == joinOrChange || hasNothingElse {
		select {
		case <-l.done:
			return l.err
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	sleep(l.done, lookupWait)
	if l.isDone() && l.err != nil && len(e.known()) == 0 {
		return l.err
	}
	if len(e.known()) == 0 {
		return fmt.Errorf("the lookup of %s is slow", e.host)
	}
	return nil
}

func (e *endpoint) dial(ctx context.Context, network, target string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	t := ctx.Value(tripKey{}).(*trip)
	l := e.lookUp()
	if err := e.awaitAddresses(ctx, l, t.purpose); err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(target)
	conn, address, err := e.connectToAny(ctx, network, port)
	if err != nil {
		return nil, err
	}
	// A frozen node fails the handshake of TLS, before the request gets the connection. But the
	// pool may have given the request another one meanwhile.
	t.address.CompareAndSwap(nil, &address)
	return &plainConn{Conn: conn, address: address, lookup: l}, nil
}

func (e *endpoint) dialTLS(ctx context.Context, network, target string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	config, err := e.auth.tlsConfig()
	if err != nil {
		return nil, err
	}
	config.ServerName, _, _ = net.SplitHostPort(target)
	plain, err := e.dial(ctx, network, target)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}
