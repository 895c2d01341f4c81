package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// A worker is the only member of a group in Roster's worker protocol, and owns all shards of the
// topic "tenants". Its heartbeats have wait_ms 0, so the response says when they were durable.
type worker struct {
	conn   net.Conn
	reader *bufio.Reader
	path   string
	body   []byte
	state  struct { // a response overwrites the fields that it has
		Version  int64
		ValidMS  int64 `json:"valid_ms"`
		Rejected map[string]string
		Shards   map[string]struct {
			OwnerEpoch int64 `json:"owner_epoch"`
			Offset     int64
		}
	}
}

func newWorker(ctx context.Context, name string) (owner, error) {
	return joinWorker(ctx, name, name)
}

// joinWorker derives the member's UUID from the seed.
func joinWorker(ctx context.Context, group, seed string) (*worker, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", servers()[0])
	id := sha256.Sum256([]byte(seed))
	uuid := fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16])
	w := &worker{conn: conn, reader: bufio.NewReader(conn),
		path: "/v1/groups/" + group + "/members/" + uuid}
	for err == nil && len(w.state.Shards) < *shards {
		_, err = w.read(ctx)
	}
	return w, err
}

// call bypasses http.Client, which would take more CPU time than the server.
func (w *worker) call(ctx context.Context, method string) ([]byte, error) {
	deadline, _ := ctx.Deadline()
	w.conn.SetDeadline(deadline)
	_, err := fmt.Fprintf(w.conn, "%s %s HTTP/1.1\r\nHost: 127.0.0.1\r\n"+
		"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		method, w.path, len(w.body), w.body)
	if err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(w.reader, nil)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s: %s", response.Status, body)
	}
	return body, err
}

func (w *worker) heartbeat(ctx context.Context) error {
	body, err := w.call(ctx, "PUT")
	if err == nil && (json.Unmarshal(body, &w.state) != nil || len(w.state.Rejected) > 0) {
		return fmt.Errorf("unexpected response: %s", body)
	}
	return err
}

func (w *worker) save(ctx context.Context, offset int64) error {
	return w.sendOffsets(ctx, offset, 0, "")
}

func (w *worker) renew(ctx context.Context) error {
	w.body = fmt.Appendf(w.body[:0], `{"version":%d,"wait_ms":0}`, w.state.Version)
	w.state.ValidMS = 0
	err := w.heartbeat(ctx)
	if err == nil && w.state.ValidMS <= 0 {
		return errors.New("the response has no lease")
	}
	return err
}

func (w *worker) sendOffsets(
	ctx context.Context, offset int64, wait time.Duration, fields string) error {
	w.body = fmt.Appendf(w.body[:0], `{%s"version":%d,"wait_ms":%d,"offsets":{`,
		fields, w.state.Version, wait.Milliseconds())
	for id, shard := range w.state.Shards {
		w.body = fmt.Appendf(w.body, `"%s":{"owner_epoch":%d,"offset":%d},`,
			id, shard.OwnerEpoch, offset)
	}
	w.body = append(w.body[:len(w.body)-1], "}}"...)
	return w.heartbeat(ctx)
}

// read asks for the full assignment, which also joins.
func (w *worker) read(ctx context.Context) (offsets []int64, err error) {
	w.body = fmt.Appendf(w.body[:0],
		`{"version":0,"wait_ms":0,"topics":["tenants"],"session_timeout_ms":%d}`, session.Milliseconds())
	w.state.Shards = nil
	err = w.heartbeat(ctx)
	for _, shard := range w.state.Shards {
		offsets = append(offsets, shard.Offset)
	}
	return offsets, err
}
