// Package roster works on shards that Roster assigns: every shard has exactly one owner.
package roster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

const (
	answerTime = 3 * time.Second  // for an answer that the node does not hold on purpose
	holdTime   = 25 * time.Second // A node holds no answer for longer.
)

// ErrUnreachable says that no node has answered as it should. The call may have had its effect,
// and may be repeated.
var ErrUnreachable = errors.New("no leader answers")

// RefusedError says that the cluster has said no.
type RefusedError struct {
	Status  int
	Message string
}

func (e *RefusedError) Error() string { return fmt.Sprintf("%d: %s", e.Status, e.Message) }

// Client calls the workers' port of a cluster. Goroutines may share it.
type Client struct {
	Patience time.Duration // how long a call tries the nodes

	transport http.Transport
	mu        sync.Mutex
	nodes     []string // The first one is asked next.
}

// NewClient takes one "host:port" or "https://host:port", or more.
func NewClient(nodes ...string) *Client {
	if len(nodes) == 0 {
		panic("roster: NewClient needs at least one node")
	}
	c := &Client{Patience: 10 * time.Second, transport: http.Transport{DialTLSContext: dialTLS}}
	for _, node := range nodes {
		c.nodes = append(c.nodes, urlOf(node))
	}
	return c
}

// CreateShards makes the shards that do not exist yet, and the topic if need be.
func (c *Client) CreateShards(ctx context.Context, topic string, names ...string) error {
	return c.Call(ctx, "POST", pathOf("topics", topic, "shards"), map[string]any{"create": names}, nil)
}

// DeleteShards asks their owners to stop. Then the shards go, with their progress.
func (c *Client) DeleteShards(ctx context.Context, topic string, names ...string) error {
	return c.Call(ctx, "POST", pathOf("topics", topic, "shards"), map[string]any{"delete": names}, nil)
}

// Call makes any call, at whichever node answers it. Both body and answer may be nil.
func (c *Client) Call(ctx context.Context, method, path string, body, answer any) error {
	return c.repeat(ctx, request{method, path, body, answerTime}, answer)
}

type request struct {
	method, path string
	body         any
	timeout      time.Duration
}

func (c *Client) repeat(ctx context.Context, r request, answer any) error {
	began := time.Now()
	for attempts := 1; ; attempts++ {
		err := c.attempt(ctx, r, answer)
		if !errors.Is(err, ErrUnreachable) || time.Since(began) > c.Patience {
			return err
		}
		restAfter(attempts)
	}
}

// attempt asks one node. After ErrUnreachable, the next attempt goes to another one.
func (c *Client) attempt(ctx context.Context, r request, answer any) error {
	var content bytes.Buffer
	if r.body != nil {
		if err := json.NewEncoder(&content).Encode(r.body); err != nil {
			return err
		}
	}
	node := c.order()[0]
	limited, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	outgoing, err := http.NewRequestWithContext(limited, r.method, node+r.path, &content)
	if err != nil {
		return err
	}
	outgoing.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"roster-go"}}
	var text []byte
	var reply *http.Response
	if err = logIn(outgoing); err == nil {
		reply, err = c.transport.RoundTrip(outgoing)
	}
	if err == nil {
		defer reply.Body.Close()
		text, err = io.ReadAll(reply.Body)
	}
	if err == nil && len(text) > 0 && !json.Valid(text) {
		err = fmt.Errorf("status %d without JSON", reply.StatusCode)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		c.passOver(node, "")
		return fmt.Errorf("%w: %s: %v", ErrUnreachable, node, err)
	case reply.StatusCode == 307 || reply.StatusCode >= 500:
		c.passOver(node, leaderOf(node, reply, text))
		return fmt.Errorf("%w: %s: status %d", ErrUnreachable, node, reply.StatusCode)
	case reply.StatusCode >= 300:
		refused := &RefusedError{Status: reply.StatusCode}
		_ = json.Unmarshal(text, refused) // The status counts, also without a message.
		return refused
	case answer == nil || len(text) == 0:
		return nil
	}
	return json.Unmarshal(text, answer)
}

// leaderOf lets credentials go only where a node sends them, and never from https to http.
func leaderOf(node string, reply *http.Response, text []byte) string {
	var told struct{ Code *int }
	to, err := reply.Location()
	if err != nil || json.Unmarshal(text, &told) != nil || told.Code == nil ||
		(to.Scheme != "https" && !strings.HasPrefix(node, to.Scheme+":")) {
		return ""
	}
	return to.Scheme + "://" + to.Host
}

func (c *Client) order() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

func (c *Client) passOver(node, leader string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var nodes []string
	if leader != "" && leader != node {
		nodes = append(nodes, leader)
	}
	for _, other := range c.nodes {
		if other != node && other != leader {
			nodes = append(nodes, other)
		}
	}
	c.nodes = append(nodes, node)
}

func pathOf(parts ...string) string {
	path := "/v1"
	for _, part := range parts {
		path += "/" + url.PathEscape(part)
	}
	return path
}

// restAfter lets the first repetition come at once, since it usually goes to the leader.
func restAfter(failures int) {
	time.Sleep(shorter(time.Duration(failures-1)*20*time.Millisecond, 250*time.Millisecond))
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
