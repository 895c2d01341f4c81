package roster_test

// Shard management, events, status and failure reports.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roster"
)

// recorder collects a worker's log and requests. It forwards requests unless status is set.
type recorder struct {
	sync.Mutex
	text   bytes.Buffer
	status atomic.Int32
}

func (r *recorder) Write(line []byte) (int, error) {
	r.Lock()
	defer r.Unlock()
	return r.text.Write(line)
}

func (r *recorder) has(pattern string) bool {
	r.Lock()
	defer r.Unlock()
	return regexp.MustCompile(pattern).Match(r.text.Bytes())
}

func until(condition func() bool) {
	for !condition() {
		time.Sleep(20 * time.Millisecond)
	}
}

func startRecorded(t *testing.T) (*recorder, *roster.Worker) {
	node, worker := start(t)
	r := new(recorder)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Workers})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		fmt.Fprintln(r, q.Method, q.URL.RawQuery, len(q.Header.Get("Authorization")), string(body))
		q.Header.Del("Authorization")
		q.Body = io.NopCloser(bytes.NewReader(body))
		switch status := int(r.status.Load()); status {
		case 0:
			forward.ServeHTTP(w, q)
		case http.StatusBadGateway:
			http.Error(w, "<html>", status)
		default:
			w.WriteHeader(status)
		}
	}))
	t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	token := func(context.Context) (string, error) { return strings.Repeat("x", 10000), nil }
	worker.Client = roster.NewClientWithConfig(roster.Config{Nodes: []string{proxy.URL},
		Credentials: roster.Credentials{TokenProvider: token},
		Logger:      slog.New(slog.NewTextHandler(r, nil))})
	return r, worker
}

func flushOften(_ context.Context, shard *roster.Shard) error {
	for ; shard.IsMine(); time.Sleep(100 * time.Millisecond) {
		shard.Flush()
	}
	return nil
}

func TestAWorkerReportsEventsAndFailuresAndOutlasts403And502(t *testing.T) {
	r, worker := startRecorded(t)
	ctx, stop := context.WithCancel(background)
	var assigned, revoked, lost, calls int
	worker.OnAssigned = func(ids []string) { assigned += len(ids) }
	worker.OnRevoked = func(ids []string) { revoked += len(ids) }
	worker.OnLeaderLost = func() { lost++; r.status.Store(0); stop() }
	worker.Work = func(ctx context.Context, shard *roster.Shard) error {
		if shard.Name == "bob" {
			return flushOften(ctx, shard)
		} else if calls++; calls == 1 {
			panic("bad\x00")
		}
		return nil
	}
	go func() {
		until(func() bool { return r.has(`(?s)"count":1,"error":"panic: bad\?.*"count":0`) })
		expect(t, worker.Status().Healthy, true)
		expect(t, worker.Shards(), []string{"bots/alice", "bots/bob"})
		r.status.Store(403)
		until(func() bool { return strings.HasPrefix(worker.Status().LastError.Error(), "403") })
		r.status.Store(502)
	}()
	expect(t, worker.Run(ctx), nil)
	expect(t, []int{assigned, revoked, lost}, []int{2, 2, 1})
	expect(t, r.has(`(?s)joined.*assigned.*lost the.*revoked.*DELETE back_ms=0 10007`), true)
}

func TestOnLeaseExpiredReplacesTheKillAfterAWarning(t *testing.T) {
	r, worker := startRecorded(t)
	ctx, stop := context.WithCancel(background)
	expired := make(chan []string)
	worker.Session, worker.OnLeaseExpired = 2*time.Second, func(ids []string) { expired <- ids }
	worker.Work = func(_ context.Context, shard *roster.Shard) error {
		if shard.Name == "alice" {
			r.status.Store(503)
			expect(t, (<-expired)[0], "bots/alice")
			time.Sleep(300 * time.Millisecond)
			expect(t, worker.Status().State, roster.Paused)
			stop()
			r.status.Store(0)
		}
		return nil
	}
	expect(t, worker.Run(ctx), nil)
	expect(t, r.has(`has not stopped.*bots/alice.*operations_test.go`), true)
}

func TestAWorkerWhoseNameIsTakenEnds(t *testing.T) {
	_, first := start(t)
	first.Name, first.Work = "a", flushOften
	second := roster.Worker{Client: first.Client, Group: group, Topics: first.Topics,
		Session: first.Session, Name: "a", Work: flushOften}
	ctx, stop := context.WithCancel(background)
	go func() {
		defer stop()
		expect(t, errors.Is(first.Run(background), roster.ErrNameTaken), true)
	}()
	until(func() bool { return first.Status().Healthy })
	expect(t, second.Run(ctx), nil)
	expect(t, first.Status().State, roster.Failed)
	expect(t, second.Status().State, roster.Stopped)
}

func TestAnInvalidValueFailsOnlyItsCall(t *testing.T) {
	_, worker := start(t)
	ctx, stop := context.WithCancel(background)
	worker.Work = func(_ context.Context, shard *roster.Shard) error {
		defer stop()
		longest := strings.Repeat("x", 4096)
		expect(t, shard.Save(roster.OffsetAndMetadata{Offset: 1 << 62, Text: longest}), nil)
		for _, invalid := range []roster.OffsetAndMetadata{
			{Offset: -1}, {Text: "\x00"}, {Text: "\xff"}, {Text: longest + "x"},
			{Text: longest[4:], TimeMs: 1}} {
			expect(t, shard.Save(invalid) != nil, true)
		}
		return nil
	}
	expect(t, worker.Run(ctx), nil)
}

func TestShardsAreListedAndSynchronized(t *testing.T) {
	node, _ := start(t)
	client, names := node.Client, []string{}
	for i := 0; i < 4001; i++ {
		names = append(names, fmt.Sprintf("s%04d", i))
	}
	_, _, err := client.SyncShards(background, "new", names, false)
	expect(t, err, nil)
	listed, _ := client.ListShards(background, "new")
	expect(t, listed, names)
	expect(t, fmt.Sprint(client.SyncShards(background, "bots", []string{"bob", "eve"}, false)),
		"[eve] [alice] <nil>")
	_, _, err = client.SyncShards(background, "bots", nil, false)
	expect(t, err != nil, true)
	expect(t, fmt.Sprint(client.DeleteShardsAndWait(background, "bots", time.Minute, "bob")),
		"true <nil>")
	expect(t, fmt.Sprint(client.SyncShards(background, "bots", nil, true)), "[] [eve] <nil>")
}
