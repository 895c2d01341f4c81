package roster

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestAWatchMovesPastTheSilentAndTheStaleAddressOfAName(t *testing.T) {
	port := "0"
	for host, handler := range map[string]http.HandlerFunc{
		"127.0.0.2": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"127.0.0.3": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) },
		"127.0.0.4": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `{"version": 1, "owners": {}}`)
		},
	} {
		listener, err := net.Listen("tcp", host+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		_, port, _ = net.SplitHostPort(listener.Addr().String())
		go http.Serve(listener, handler)
	}
	defer func() { lookupHost = net.DefaultResolver.LookupHost }()
	lookupHost = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.2", "127.0.0.4", "127.0.0.3"}, nil
	}
	ctx, stop := context.WithTimeout(context.Background(), 2*time.Minute)
	defer stop()
	err := clientOf("roster:"+port).Watch(ctx, "crew", func(map[string]Owner) { stop() })
	if err != context.Canceled {
		t.Error(err)
	}
}

// recordingNode responds with 404 to the path /missing, and otherwise with 204.
type recordingNode struct {
	port    string
	changes atomic.Int32
}

func startRecordingNode(t *testing.T) *recordingNode {
	node := new(recordingNode)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			node.changes.Add(1)
		}
		if r.URL.Path == "/missing" {
			w.WriteHeader(http.StatusNotFound)
		} else {
			w.WriteHeader(http.StatusNoContent)
		}
	}))
	t.Cleanup(server.Close)
	_, node.port, _ = net.SplitHostPort(server.Listener.Addr().String())
	return node
}

// resolveWith makes each lookup wait for the function, and return 127.0.0.1 unless that fails.
func resolveWith(t *testing.T, answer func() error) {
	t.Cleanup(func() { lookupHost = net.DefaultResolver.LookupHost })
	lookupHost = func(context.Context, string) ([]string, error) {
		if err := answer(); err != nil {
			return nil, err
		}
		return []string{"127.0.0.1"}, nil
	}
}

// remembering returns a client whose name has had the node's address before.
func remembering(node *recordingNode) (*Client, *endpoint) {
	client := clientOf("roster:" + node.port)
	via := client.endpointOf(client.configured[0])
	via.addresses = []string{"127.0.0.1"}
	return client, via
}

func expectStatus(t *testing.T, client *Client, method, path string, want int) {
	t.Helper()
	result := client.attempt(context.Background(), request{method: method, path: path}, time.Minute)
	if result.status != want {
		t.Errorf("%s %s: got %v, want %d", method, path, result, want)
	}
}

func TestAChangeNeverGoesToARememberedAddress(t *testing.T) {
	node := startRecordingNode(t)
	resolveWith(t, func() error { return errors.New("no such name") })
	client, _ := remembering(node)
	expectStatus(t, client, "GET", "/", 204) // It leaves a connection in the pool.
	expectStatus(t, client, "PUT", "/", 503)
	expectStatus(t, client, "GET", "/missing", 503)
	if node.changes.Load() > 0 {
		t.Error("the node has got the change")
	}
}

func TestASlowLookupConfirmsItsConnectionLater(t *testing.T) {
	answers := make(chan error)
	resolveWith(t, func() error { return <-answers })
	client, via := remembering(startRecordingNode(t))
	pending := via.startLookup()
	expectStatus(t, client, "GET", "/", 204)
	answers <- nil
	<-pending.done
	expectStatus(t, client, "GET", "/missing", 404)
}

func TestAChangeWaitsForItsLookupAcrossAttempts(t *testing.T) {
	answers := make(chan error)
	resolveWith(t, func() error { return <-answers })
	client := clientOf("roster:"+startRecordingNode(t).port, "127.0.0.1:1")
	client.resolveAll()
	client.attempt(context.Background(), request{method: "PUT", path: "/"}, time.Millisecond)
	close(answers)
	expectStatus(t, client, "PUT", "/", 204)
}

func TestAnAddressFromAnEarlierRedirectIsOnlyRemembered(t *testing.T) {
	client := clientOf("127.0.0.1:1")
	configured, learned := client.configured[0], "http://127.0.0.1:"+startRecordingNode(t).port
	client.failOver(configured, client.endpointOf(configured), learned)
	via := client.endpointOf(learned)
	via.confirmedUntil.Add(int64(time.Hour)) // This test may be slow.
	expectStatus(t, client, "PUT", "/", 204)

	via.confirmedUntil.Store(int64(now()))
	expectStatus(t, client, "PUT", "/", 204) // Its connection was confirmed.
	via.transport.CloseIdleConnections()
	expectStatus(t, client, "GET", "/", 204)
	expectStatus(t, client, "PUT", "/", 503)
}

func TestAFailedChangeLeavesAForkAtItsNode(t *testing.T) {
	resolveWith(t, func() error { return errors.New("no such name") })
	client := clientOf("a", "b")
	forked := client.fork()
	expectStatus(t, client, "PUT", "/", 503)
	if first := (*forked.nodes.Load())[0]; first != "http://a:9095" {
		t.Error(first)
	}
}
