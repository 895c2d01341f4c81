package roster

// The log of the heartbeat's path, which must never wait for a handler. Standard error blocks if
// nobody reads it, as under Docker's blocking log drivers.

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	maxQueuedLines = 1000 // Further ones are dropped, and counted.
	flushTimeout   = time.Second
)

// logQueue passes lines to a logger in another goroutine, which runs only while there are some.
type logQueue struct {
	target *slog.Logger

	sync.Mutex
	lines        []func() // Each writes one. The first stays here until it has returned.
	droppedCount int
	emptied      chan struct{} // closed when the goroutine ends; nil if there is none
}

// logger returns a logger that only queues its lines.
func (q *logQueue) logger() *slog.Logger {
	return slog.New(queuedHandler{q.target.Handler(), q})
}

func (q *logQueue) add(write func()) {
	q.Lock()
	defer q.Unlock()
	if len(q.lines) >= maxQueuedLines {
		q.droppedCount++
		return
	}
	q.lines = append(q.lines, write)
	if q.emptied == nil {
		q.emptied = make(chan struct{})
		go q.writeLines()
	}
}

func (q *logQueue) writeLines() {
	q.Lock()
	defer q.Unlock()
	for len(q.lines) > 0 {
		write := q.lines[0]
		droppedCount := q.droppedCount
		q.droppedCount = 0

		q.Unlock()
		if droppedCount > 0 {
			q.target.Warn("dropped lines while the log was blocked", "count", droppedCount)
		}
		write()
		q.Lock()

		q.lines = q.lines[1:]
	}
	close(q.emptied)
	q.emptied = nil
	q.lines = nil
}

// flush waits until the queued lines are written, for flushTimeout at most.
func (q *logQueue) flush() {
	q.Lock()
	emptied := q.emptied
	q.Unlock()
	if emptied != nil {
		sleep(emptied, flushTimeout)
	}
}

type queuedHandler struct {
	slog.Handler
	queue *logQueue
}

func (h queuedHandler) Handle(ctx context.Context, record slog.Record) error {
	record = record.Clone()
	h.queue.add(func() { h.Handler.Handle(ctx, record) })
	return nil
}

func (h queuedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return queuedHandler{h.Handler.WithAttrs(attrs), h.queue}
}

func (h queuedHandler) WithGroup(name string) slog.Handler {
	return queuedHandler{h.Handler.WithGroup(name), h.queue}
}
