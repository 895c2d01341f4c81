package roster_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"roster"
)

func listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

// get returns the body of the response, or the error.
func get(client *http.Client, url string) string {
	response, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func isOpen(listener net.Listener) bool {
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func sayProtocol(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) }

func TestThePortIsOpenFromBeforeTheWorkUntilAfterIt(t *testing.T) {
	certified := httptest.NewUnstartedServer(nil)
	certified.EnableHTTP2 = true
	certified.StartTLS()
	defer certified.Close()

	type serveFunc func(context.Context, *http.Server, *roster.Worker) error
	for name, test := range map[string]struct {
		scheme, protocol string
		serve            serveFunc
	}{
		"ListenAndServe": {"http", "HTTP/1.1",
			func(ctx context.Context, server *http.Server, worker *roster.Worker) error {
				return roster.ListenAndServe(ctx, server, worker)
			}},
		"ListenAndServeTLS": {"https", "HTTP/2.0",
			func(ctx context.Context, server *http.Server, worker *roster.Worker) error {
				server.TLSConfig = certified.TLS.Clone()
				return roster.ListenAndServeTLS(ctx, server, "", "", worker)
			}},
	} {
		t.Run(name, func(t *testing.T) {
			var url string
			server := &http.Server{Addr: "127.0.0.1:0", Handler: http.HandlerFunc(sayProtocol)}
			server.BaseContext = func(listener net.Listener) context.Context {
				url = test.scheme + "://" + listener.Addr().String()
				return background
			}

			ctx, stop := context.WithCancel(background)
			var responses []string
			worker := newWorker(newClient(t, roster.Config{}, serveScript(t, alwaysAssign)))
			worker.DrainTimeout = 100 * time.Millisecond
			worker.Work = func(ctx context.Context, _ roster.Shard) error {
				responses = append(responses, get(certified.Client(), url))
				stop()
				<-ctx.Done()
				responses = append(responses, get(certified.Client(), url))
				return nil
			}
			expect(t, test.serve(ctx, server, worker), nil)
			expect(t, responses, []string{test.protocol, test.protocol})
			expectMatch(t, get(certified.Client(), url), "connect|EOF")
		})
	}
}

func TestServeWaitsForARequestInProgress(t *testing.T) {
	ctx, stop := context.WithCancel(background)
	listener := listen(t)
	var isHandled atomic.Bool
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		stop()
		until(func() bool { return !isOpen(listener) })
		time.Sleep(100 * time.Millisecond) // Serve would return now.
		isHandled.Store(r.Context().Err() == nil)
	})}
	go get(http.DefaultClient, "http://"+listener.Addr().String())
	expect(t, roster.Serve(ctx, server, listener), nil)
	expect(t, isHandled.Load(), true)
}

func TestNoWorkerJoinsIfTheServerDoesNotStart(t *testing.T) {
	worker := new(roster.Worker) // Run would fail, which the status shows.
	taken := listen(t)
	server := &http.Server{Addr: taken.Addr().String()}
	expectMatch(t, roster.ListenAndServe(background, server, worker), "already in use")
	expectMatch(t, roster.ServeTLS(background, server, taken, "no.pem", "no.key", worker), "no.pem")
	expect(t, isOpen(taken), false)
	expect(t, worker.Status().State, roster.StateJoining)
}

func TestAFailedWorkerStopsTheOthersAndThenTheServer(t *testing.T) {
	listener := listen(t)
	var isWorking, wasOpen atomic.Bool
	other := newWorker(newClient(t, roster.Config{}, serveScript(t, alwaysAssign)))
	other.Work = func(ctx context.Context, _ roster.Shard) error {
		isWorking.Store(true)
		<-ctx.Done()
		wasOpen.Store(isOpen(listener))
		return nil
	}
	deny := func(heartbeat) (int, string) {
		until(isWorking.Load)
		return 403, "{}"
	}
	denied := newWorker(newClient(t, roster.Config{}, serveScript(t, deny)))

	err := roster.Serve(background, new(http.Server), listener, other, denied)
	expectError(t, err, roster.ErrAuthorization)
	expect(t, other.Status().State, roster.StateStopped)
	expect(t, wasOpen.Load(), true)
	expect(t, isOpen(listener), false)
}

func TestAFailedServerStopsTheWorkers(t *testing.T) {
	listener := listen(t)
	worker := newWorker(newClient(t, roster.Config{}, serveScript(t, alwaysAssign)))
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		listener.Close()
		return idle(ctx, shard)
	}
	expectError(t, roster.Serve(background, new(http.Server), listener, worker), net.ErrClosed)
	expect(t, worker.Status().State, roster.StateStopped)
}

func TestAWorkerWithAnAddressOutlastsItsDeletionByASecond(t *testing.T) {
	var deletedAt atomic.Pointer[time.Time]
	node := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			time.Sleep(5 * time.Millisecond)
			io.WriteString(w, assignment())
			return
		}
		time.Sleep(300 * time.Millisecond)
		now := time.Now()
		deletedAt.Store(&now)
		w.WriteHeader(http.StatusNoContent)
	})
	worker := newWorker(newClient(t, roster.Config{}, node))
	worker.Address = "here:80"
	stop := run(t, worker)
	until(func() bool { return len(worker.Shards()) == 1 })
	stoppedAt := make(chan time.Time)
	go func() {
		until(func() bool {
			state := worker.Status().State
			if state == roster.StateJoining {
				t.Error("a worker that leaves counts as joining")
			}
			return state == roster.StateStopped
		})
		stoppedAt <- time.Now()
	}()
	stop()
	if lingered := time.Since(*deletedAt.Load()); lingered < time.Second {
		t.Errorf("Run has returned after %v", lingered)
	}
	if lingered := (<-stoppedAt).Sub(*deletedAt.Load()); lingered < time.Second {
		t.Errorf("the worker counts as stopped after %v", lingered)
	}
}
