package roster_test

// The tests of this package cover what the conformance suite does not reach.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"reflect"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roster"
	"roster/rostertest"
)

const (
	group      = "night crew" // The space must be escaped in paths.
	memberPath = "/v1/groups/night%20crew/members/00000000-0000-4000-8000-000000000001"
)

var background = context.Background()

func expect(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got the error %v, want %v", got, want)
	}
}

func expectMatch(t *testing.T, got any, pattern string) {
	t.Helper()
	if !matches(got, pattern) {
		t.Errorf("got %v, want a match of %s", got, pattern)
	}
}

func matches(value any, pattern string) bool {
	return regexp.MustCompile(pattern).MatchString(fmt.Sprint(value))
}

func until(condition func() bool) {
	for !condition() {
		time.Sleep(20 * time.Millisecond)
	}
}

func newClient(t *testing.T, config roster.Config, nodes ...string) *roster.Client {
	config.Nodes = nodes
	client, err := roster.NewClient(config)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// start returns a node with the shards bots/alice and bots/bob, and a worker for them.
func start(t *testing.T) (*rostertest.Throwaway, *roster.Worker) {
	node := rostertest.Start(t)
	expect(t, node.Client.CreateShards(background, "bots", "alice", "bob"), nil)
	return node, newWorker(node.Client)
}

func newWorker(client *roster.Client) *roster.Worker {
	return &roster.Worker{
		Client:         client,
		Group:          group,
		Topics:         []string{"bots"},
		Work:           idle,
		SessionTimeout: 5 * time.Minute,
		Capacity:       2,
	}
}

// run runs the worker until stop or the end of the test, which both wait for it.
func run(t *testing.T, worker *roster.Worker) (stop func()) {
	ctx, cancel := context.WithCancel(background)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		expect(t, worker.Run(ctx), nil)
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	return stop
}

// joinByHand adds a member that never releases a shard, and returns how many it has got.
func joinByHand(t *testing.T, client *roster.Client, address string) int {
	body := map[string]any{
		"version":            0,
		"topics":             []string{"bots"},
		"session_timeout_ms": 300000,
		"address":            address,
	}
	var response struct{ Shards map[string]any }
	expect(t, client.Call(background, "PUT", memberPath, body, &response), nil)
	return len(response.Shards)
}

func idle(ctx context.Context, shard roster.Shard) error {
	return shard.Sleep(ctx, time.Hour)
}

// flushOften keeps heartbeats frequent, despite the long session.
func flushOften(ctx context.Context, shard roster.Shard) error {
	for shard.Sleep(ctx, 100*time.Millisecond) == nil {
		if err := shard.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

func commit(ctx context.Context, shard roster.Shard, offset int64) error {
	if err := shard.Save(roster.Position{Offset: offset}); err != nil {
		return err
	}
	return shard.Flush(ctx)
}

// transcript collects log lines and requests.
type transcript struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (r *transcript) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.Write(line)
}

func (r *transcript) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

func (r *transcript) config() roster.Config {
	return roster.Config{Logger: slog.New(slog.NewTextHandler(r, nil))}
}

// proxy records requests. It forwards them to a real node, unless status is set.
type proxy struct {
	transcript
	url    string
	status atomic.Int32
}

func startProxied(t *testing.T) (*proxy, *roster.Worker) {
	node, worker := start(t)
	p := new(proxy)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Workers})
	p.url = serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintln(p, r.Method, r.URL.RawQuery, len(r.Header.Get("Authorization")), string(body))
		r.Header.Del("Authorization")
		r.Body = io.NopCloser(bytes.NewReader(body))
		switch status := int(p.status.Load()); status {
		case 0:
			forward.ServeHTTP(w, r)
		case http.StatusBadGateway:
			http.Error(w, "<html>", status)
		default:
			w.WriteHeader(status)
		}
	})
	worker.Client = newClient(t, p.config(), p.url)
	return p, worker
}

func serve(t *testing.T, handler http.HandlerFunc) (url string) {
	server := httptest.NewServer(handler)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

type heartbeat struct {
	Offsets, Released map[string]any
	Stalled           map[string]struct{ Location string }
}

// assignment returns a response that assigns the shard t/a, with further fields.
func assignment(fields ...string) string {
	body := `"version": 1, "valid_ms": 600000, "shards": {"t/a": {"owner_epoch": 1}}`
	for _, field := range fields {
		body += ", " + field
	}
	return "{" + body + "}"
}

func alwaysAssign(heartbeat) (int, string) { return 200, assignment() }

// serveScript starts a scripted node, which handles one heartbeat at a time.
func serveScript(t *testing.T, node func(heartbeat) (int, string)) (url string) {
	var mu sync.Mutex
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var request heartbeat
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			w.WriteHeader(http.StatusNoContent) // The member leaves.
			return
		}
		if r.ContentLength > 600<<10 {
			t.Errorf("a heartbeat has %d bytes", r.ContentLength)
		}
		status, body := node(request)
		time.Sleep(5 * time.Millisecond)
		w.WriteHeader(status)
		io.WriteString(w, body)
	})
}

// runScripted runs a worker against a scripted node, until work on a shard returns.
func runScripted(t *testing.T, config roster.Config, node func(heartbeat) (int, string),
	work func(context.Context, roster.Shard)) {
	ctx, stop := context.WithCancel(background)
	worker := newWorker(newClient(t, config, serveScript(t, node)))
	worker.Work = func(ctx context.Context, shard roster.Shard) error {
		defer stop()
		work(ctx, shard)
		return nil
	}
	expect(t, worker.Run(ctx), nil)
}
