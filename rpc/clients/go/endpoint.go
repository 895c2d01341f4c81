package roster

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

const idleTimeout = time.Minute

// endpoint holds the connections to one URL, until a request fails.
type endpoint struct {
	*dialer
	transport   http.Transport
	credentials *Credentials
}

func newEndpoint(credentials *Credentials, d *dialer) *endpoint {
	e := &endpoint{credentials: credentials, dialer: d}
	e.transport = http.Transport{
		DialContext: e.dial, DialTLSContext: e.dialTLS, IdleConnTimeout: idleTimeout}
	return e
}

// retire closes the idle connections, and prefers the next address. Running requests continue.
func (e *endpoint) retire() {
	e.transport.CloseIdleConnections()
	addresses := e.known()
	e.demote(addresses[:min(1, len(addresses))])
}

func (e *endpoint) dialTLS(ctx context.Context, network, target string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	config, err := e.credentials.tlsConfig()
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
