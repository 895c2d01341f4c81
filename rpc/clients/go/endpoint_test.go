package roster

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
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

// timeOutAtLookup lets a change give up on the lookup of the first node, which it returns.
func timeOutAtLookup(client *Client) *lookup {
	pending := client.endpointOf((*client.nodes.Load())[0]).startLookup()
	client.attempt(context.Background(), request{method: "PUT", path: "/"}, time.Millisecond)
	return pending
}

func TestAChangeMovesPastASilentLookup(t *testing.T) {
	resolveWith(t, func() error { select {} })
	client := clientOf("silent", "127.0.0.1:"+startRecordingNode(t).port)
	timeOutAtLookup(client)
	expectStatus(t, client, "PUT", "/", 204)
}

func TestAChangeReturnsToALateAnswerUntilThatIsOld(t *testing.T) {
	answers := make(chan error)
	resolveWith(t, func() error { return <-answers })
	client := clientOf("roster:"+startRecordingNode(t).port, "b", "c")
	pending := timeOutAtLookup(client)
	answers <- nil
	<-pending.done
	via := client.endpointOf(client.configured[0])
	setValidity := func(left time.Duration) {
		via.Lock()
		defer via.Unlock()
		via.lateUntil += left - lateAnswerValidity
	}
	setValidity(time.Hour) // This test may be slow.
	timeOutAtLookup(client)
	expectStatus(t, client, "PUT", "/", 204)

	setValidity(-time.Hour)
	via.transport.CloseIdleConnections()
	expectStatus(t, client, "PUT", "/", 503)
}

func TestARejectedReadWaitsForItsLookupAndARejectedRenewalDoesNot(t *testing.T) {
	answers := make(chan error)
	resolveWith(t, func() error { return <-answers })
	node := startRecordingNode(t)
	client, _ := remembering(node)
	time.AfterFunc(2*lookupWait, func() { answers <- nil })
	expectStatus(t, client, "GET", "/missing", 404)

	client, _ = remembering(node)
	renewal := request{method: "PUT", path: "/missing", purpose: renew}
	result := client.attempt(context.Background(), renewal, time.Minute)
	if !strings.Contains(result.Message, "no lookup has confirmed") {
		t.Error(result)
	}
}

func TestNamesAreResolvedAgainWhenThatIsDueAndAFailureChangesNothing(t *testing.T) {
	answers := make(chan error, 1)
	resolveWith(t, func() error { return <-answers })
	client, via := remembering(startRecordingNode(t))
	answers <- nil
	expectStatus(t, client, "PUT", "/", 204)

	for _, isDue := range []bool{true, false, true} {
		client.resolveAllIfDue()
		if isLookingUp := via.pending != nil; isLookingUp != isDue {
			t.Fatalf("a lookup is due: %t, but runs: %t", isDue, !isDue)
		}
		if isDue {
			pending := via.startLookup()
			answers <- errors.New("no such name")
			<-pending.done
		} else {
			client.resolveAt -= resolveInterval
		}
		expectStatus(t, client, "PUT", "/", 204) // Its connection stays confirmed.
	}
	if len(via.known()) == 0 {
		t.Error("the last answer is lost")
	}
}

func TestAnAddressFromAnEarlierRedirectIsOnlyRemembered(t *testing.T) {
	client := clientOf("127.0.0.1:1")
	configured, learned := client.configured[0], "http://127.0.0.1:"+startRecordingNode(t).port
	client.failOver(configured, client.endpointOf(configured), new(trip), learned)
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

func TestTheAddressThatHasFailedGoesLastAlthoughALookupHasPutANewOneFirst(t *testing.T) {
	for _, scheme := range []string{"http", "https"} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		_, port, _ := net.SplitHostPort(listener.Addr().String())
		resolveWith(t, func() error { return nil })
		client := clientOf(scheme + "://roster:" + port)
		via := client.endpointOf(client.configured[0])

		// The lookup comes while the node holds the request, or the handshake of TLS.
		go func() {
			conn, _ := listener.Accept()
			defer conn.Close()
			conn.Read(make([]byte, 1))
			lookupHost = func(context.Context, string) ([]string, error) {
				return []string{"127.0.0.1", "127.0.0.2"}, nil
			}
			<-via.startLookup().done
		}()
		expectStatus(t, client, "PUT", "/", 503)
		if order := via.known(); order[0] != "127.0.0.2" {
			t.Errorf("with %s, the order is %v", scheme, order)
		}
	}
}
