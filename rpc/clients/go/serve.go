package roster

// Runs an HTTP server and workers in the order that loses no call.

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
)

// ListenAndServe listens on server.Addr, and then runs the server and the workers as [Serve] does.
// If the port cannot be bound, it fails, and no worker joins.
func ListenAndServe(ctx context.Context, server *http.Server, workers ...*Worker) error {
	listener, err := listen(server.Addr, ":http")
	if err != nil {
		return err
	}
	return Serve(ctx, server, listener, workers...)
}

// ListenAndServeTLS is [ListenAndServe] for HTTPS. The files are those of [ServeTLS].
func ListenAndServeTLS(ctx context.Context, server *http.Server, certFile, keyFile string,
	workers ...*Worker) error {
	listener, err := listen(server.Addr, ":https")
	if err != nil {
		return err
	}
	return ServeTLS(ctx, server, listener, certFile, keyFile, workers...)
}

// Serve runs an HTTP server and workers until ctx ends, in the order that a deploy needs:
//
//  1. The server accepts connections on the listener.
//  2. The workers join, and run as in [Worker.Run].
//  3. When ctx ends, the workers drain and hand their shards over. The server still serves.
//  4. The server shuts down, and waits for its requests as in [http.Server.Shutdown].
//
// Serve then returns nil, and the listener is closed. So deferred calls may close what the work and
// the handlers use. Do not derive the server's BaseContext from ctx: requests would be cancelled
// during the drain.
//
// If a worker or the server fails, the others stop in the same order, and Serve returns the errors.
func Serve(ctx context.Context, server *http.Server, listener net.Listener,
	workers ...*Worker) error {
	return serveWith(ctx, server, listener, server.Serve, workers)
}

// ServeTLS is [Serve] for HTTPS. As in [http.Server.ServeTLS], the files may be "" if the server's
// TLSConfig has a certificate. If the certificate cannot be loaded, it fails, and no worker joins.
func ServeTLS(ctx context.Context, server *http.Server, listener net.Listener,
	certFile, keyFile string, workers ...*Worker) error {
	serve := func(listener net.Listener) error { return server.ServeTLS(listener, certFile, keyFile) }
	return serveWith(ctx, server, listener, serve, workers)
}

func listen(address, defaultAddress string) (net.Listener, error) {
	if address == "" {
		address = defaultAddress
	}
	return net.Listen("tcp", address)
}

func serveWith(ctx context.Context, server *http.Server, listener net.Listener,
	serve func(net.Listener) error, workers []*Worker) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	watched := &watchedListener{Listener: listener, accepting: make(chan struct{})}
	served := make(chan error, 1)
	go func() {
		defer stop()
		err := serve(watched)
		listener.Close() // A server that fails before it accepts may leave it open.
		served <- err
	}()

	// An open port is not enough: the server may still reject its TLS settings.
	var workersErr error
	select {
	case <-watched.accepting:
		workersErr = runWorkers(ctx, workers)
	case <-ctx.Done():
	}

	shutdownErr := server.Shutdown(context.WithoutCancel(ctx))
	serveErr := <-served
	if errors.Is(serveErr, http.ErrServerClosed) {
		serveErr = nil
	}
	return errors.Join(workersErr, serveErr, shutdownErr)
}

// runWorkers runs the workers until ctx ends or one of them fails, and waits for all.
func runWorkers(ctx context.Context, workers []*Worker) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	results := make(chan error)
	for _, worker := range workers {
		go func(worker *Worker) {
			err := worker.Run(ctx)
			stop()
			results <- err
		}(worker)
	}

	<-ctx.Done()
	var errs []error
	for range workers {
		errs = append(errs, <-results)
	}
	return errors.Join(errs...)
}

// watchedListener closes accepting when its server first waits for a connection.
type watchedListener struct {
	net.Listener
	accepting chan struct{}
	once      sync.Once
}

func (l *watchedListener) Accept() (net.Conn, error) {
	l.once.Do(func() { close(l.accepting) })
	return l.Listener.Accept()
}
