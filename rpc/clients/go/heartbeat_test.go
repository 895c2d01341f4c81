package roster_test

// Large commits, and misbehaving nodes, proxies and application code.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roster"
)

type heartbeat struct {
	Offsets, Released map[string]any
	Stalled           map[string]struct{ Location string }
}

const assignment = `{"version": 1, "valid_ms": 600000, "shards": {"t/a": {"owner_epoch": 1}}`

// runScripted runs a worker against a scripted node, until work on a shard returns.
func runScripted(t *testing.T, config roster.Config, node func(heartbeat) (int, string),
	work func(*roster.Shard)) {
	var lock sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		var request heartbeat
		status, body := 204, ""
		if json.NewDecoder(q.Body).Decode(&request) == nil {
			expect(t, q.ContentLength < 600<<10, true)
			status, body = node(request)
		}
		time.Sleep(5 * time.Millisecond)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	defer server.Close()
	config.Nodes = []string{server.URL}
	ctx, stop := context.WithCancel(background)
	worker := roster.Worker{Client: roster.NewClientWithConfig(config), Group: group,
		Work: func(_ context.Context, shard *roster.Shard) error { work(shard); stop(); return nil }}
	expect(t, worker.Run(ctx), nil)
}

func query(database *sync.Mutex, isHung *atomic.Bool) {
	isHung.Store(true)
	database.Lock()
	defer database.Unlock()
}

func TestAStallNamesTheApplicationsFrameAndIsLoggedOnce(t *testing.T) {
	var database sync.Mutex
	var logs strings.Builder
	var reports []string
	var isHung atomic.Bool
	database.Lock()
	config := roster.Config{Logger: slog.New(slog.NewTextHandler(&logs, nil))}
	runScripted(t, config, func(h heartbeat) (int, string) {
		if stall, ok := h.Stalled["t/a"]; ok {
			if reports = append(reports, stall.Location); len(reports) == 3 {
				database.Unlock()
			}
		}
		if !isHung.Load() {
			return 200, assignment + "}"
		}
		return 200, assignment + `, "stall_ms": 500}`
	}, func(shard *roster.Shard) {
		done := make(chan struct{})
		defer close(done)
		go func() { <-done }()
		shard.IsMine()
		query(&database, &isHung)
	})
	expect(t, strings.HasPrefix(reports[0], "heartbeat_test.go:"), true)
	expect(t, strings.HasSuffix(reports[0], " in roster_test.query"), true)
	expect(t, strings.Count(logs.String(), "stalled"), 1)
}

func TestSaveKeepsTheClustersLimit(t *testing.T) {
	limit := `, "max_text_bytes": 4`
	runScripted(t, roster.Config{}, func(heartbeat) (int, string) {
		defer func() { limit = "" }()
		return 200, assignment + limit + "}"
	}, func(shard *roster.Shard) {
		expect(t, shard.Save(roster.OffsetAndMetadata{Text: "éé"}), nil)
		expect(t, shard.Flush(), nil)
		expect(t, shard.Save(roster.OffsetAndMetadata{Text: "ééx"}) != nil, true)
	})
}

func TestRejectedOffsetDoesNotUndoAFinish(t *testing.T) {
	runScripted(t, roster.Config{}, func(h heartbeat) (int, string) {
		if len(h.Offsets) == 0 {
			return 200, assignment + "}"
		}
		return 200, assignment + `, "refused": {"t/a": "too long"}}`
	}, func(shard *roster.Shard) {
		shard.Finish()
		shard.Save(roster.OffsetAndMetadata{Offset: 1})
		expect(t, shard.Flush() == nil || shard.IsMine(), false)
	})
}

func TestManyLastOffsetsOutlastFailuresAndPrecedeTheRelease(t *testing.T) {
	const count = 100
	var shards, release []string
	for i := 0; i < count; i++ {
		shards = append(shards, fmt.Sprintf(`"t/%d": {"owner_epoch": 1}`, i))
		release = append(release, fmt.Sprintf(`"t/%d": 1`, i))
	}
	const format = `{"version": 1, "valid_ms": 600000, "shards": {%s}, "release": {%s}}`
	for _, status := range []int{200, 410} {
		var started atomic.Int32
		committed, requests := map[string]bool{}, 0
		runScripted(t, roster.Config{}, func(h heartbeat) (int, string) {
			if started.Load() < count {
				return 200, fmt.Sprintf(format, strings.Join(shards, ","), "")
			} else if requests++; requests == 2 {
				return 503, ""
			}
			for id := range h.Offsets {
				committed[id] = true
			}
			for id := range h.Released {
				expect(t, committed[id], true)
			}
			return status, fmt.Sprintf(format, "", strings.Join(release, ","))
		}, func(shard *roster.Shard) {
			started.Add(1)
			expect(t, shard.Sleep(time.Hour), false)
			shard.Save(roster.OffsetAndMetadata{Text: strings.Repeat("\x01", 4096)})
		})
		expect(t, len(committed), count)
	}
}

func TestAProxys200ConfirmsNothing(t *testing.T) {
	bodies := []string{"", "{}", "null", "<html>", assignment + "}"}
	var sent atomic.Int32
	runScripted(t, roster.Config{}, func(h heartbeat) (int, string) {
		if len(h.Offsets) == 0 {
			return 200, assignment + "}"
		}
		return 200, bodies[min(int(sent.Add(1)), len(bodies))-1]
	}, func(shard *roster.Shard) {
		shard.Save(roster.OffsetAndMetadata{Offset: 1})
		expect(t, shard.Flush(), nil)
		expect(t, int(sent.Load()) >= len(bodies), true)
	})
}

func TestHeartbeatsOutlastAHungTokenProvider(t *testing.T) {
	var config roster.Config
	var hang sync.Mutex
	config.Credentials.TokenProvider = func(context.Context) (string, error) {
		hang.Lock()
		defer hang.Unlock()
		return "token", nil
	}
	node := func(heartbeat) (int, string) { return 200, assignment + "}" }
	runScripted(t, config, node, func(shard *roster.Shard) {
		hang.Lock()
		defer hang.Unlock()
		shard.Save(roster.OffsetAndMetadata{Offset: 1})
		expect(t, shard.Flush(), nil)
	})
}

func TestAHungHandoverIsLoggedWhileTheLeaseIsRenewed(t *testing.T) {
	var hasStarted atomic.Bool
	r := new(recorder)
	config := roster.Config{Logger: slog.New(slog.NewTextHandler(r, nil))}
	runScripted(t, config, func(heartbeat) (int, string) {
		if hasStarted.Load() {
			return 200, `{"version": 2, "valid_ms": 600000, "shards": {}}`
		}
		return 200, assignment + "}"
	}, func(*roster.Shard) {
		hasStarted.Store(true)
		until(func() bool { return r.has(`has not stopped.*t/a.*heartbeat_test.go`) })
	})
}

func TestAPanicInACallbackIsLogged(t *testing.T) {
	r, worker := startRecorded(t)
	ctx, stop := context.WithCancel(background)
	worker.Work, worker.OnAssigned = flushOften, func([]string) { stop(); panic("bad") }
	expect(t, worker.Run(ctx), nil)
	expect(t, r.has(`callback failed.*panic: bad`), true)
}
