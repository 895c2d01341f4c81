package roster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const requestTimeout = 3 * time.Second
const maxWait = 25 * time.Second
const retryTime = 10 * time.Second

// Error has an HTTP status. After 503 the outcome is unknown.
type Error struct {
	Status  int `json:"-"`
	Message string
	Name    string `json:"error"` // such as "UNKNOWN_MEMBER_ID"
	Code    *int   // Kafka's

	redirect string // A port with TLS redirects plain requests to https.
}

func (e *Error) Error() string { return fmt.Sprint(e.Status, ": ", e.Message) }

// Client calls the workers' port. Goroutines may share it.
type Client struct {
	nodes       atomic.Pointer[[]string]
	failures    atomic.Int64
	credentials Credentials
	log         *slog.Logger
	endpoints   sync.Map // by URL
	tokens      tokenSource
}

// Config configures a Client. Only Nodes is required.
type Config struct {
	Nodes       []string // "[https://]host[:9095]"
	Credentials Credentials
	Logger      *slog.Logger // also for the client's workers; the default is slog.Default()
}

// NewClient takes at least one "[https://]host[:9095]", and credentials from the environment.
func NewClient(nodes ...string) *Client { return NewClientWithConfig(Config{Nodes: nodes}) }

// NewClientWithConfig returns a client, which connects on first use. It panics without a node.
func NewClientWithConfig(config Config) *Client {
	if len(config.Nodes) == 0 {
		panic("roster: at least one node is required")
	}
	if config.Logger == nil {
		config.Logger = slog.Default().With("logger", "roster")
	}
	c, urls := &Client{credentials: config.Credentials, log: config.Logger}, []string{}
	c.credentials.setDefaults()
	c.tokens.provider = c.credentials.TokenProvider
	if c.tokens.provider == nil {
		c.tokens.last = strings.TrimSpace(c.credentials.Token)
	}
	for _, node := range config.Nodes {
		urls = append(urls, c.urlOf(node))
	}
	c.nodes.Store(&urls)
	return c
}

func (c *Client) urlOf(node string) string {
	node = strings.TrimRight(node, "/")
	if !regexp.MustCompile(`:\d+$`).MatchString(node) {
		node += ":9095"
	}
	if strings.Contains(node, "://") {
		return node
	} else if c.credentials.areGiven() {
		return "https://" + node
	}
	return "http://" + node
}

// Call tries the nodes for ten seconds. Both body and response may be nil.
func (c *Client) Call(ctx context.Context, method, path string, body, response any) error {
	_, err := c.request(ctx, method, path, body, response, 0)
	return err
}

func (c *Client) request(ctx context.Context, method, path string, body, response any,
	wait time.Duration) (status int, err error) {
	for began := time.Now(); ctx.Err() == nil; {
		result := c.attempt(ctx, method, path, body, response, wait+requestTimeout)
		if result.Status < 300 {
			return result.Status, nil
		} else if result.Status != 503 || time.Since(began) > wait+retryTime {
			return 0, result
		}
	}
	return 0, ctx.Err()
}

// attempt asks the first node. If that fails, the status is 503, and another node comes first.
func (c *Client) attempt(ctx context.Context, method, path string, body, response any,
	timeout time.Duration) *Error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	node, result := (*c.nodes.Load())[0], new(Error)
	stored, _ := c.endpoints.LoadOrStore(node, newEndpoint(&c.credentials, new(dialer)))
	via := stored.(*endpoint)
	err := c.exchange(ctx, via, method, node+path, body, response, result)
	lacksFiles := errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
	if errors.Is(err, errCredentials) && !lacksFiles {
		return &Error{Status: 401, Message: err.Error()}
	} else if errors.Is(err, context.Canceled) {
		return &Error{Status: 503, Message: err.Error()}
	} else if err != nil {
		result.Status, result.Message = 503, err.Error()
	}
	if result.Status/100 == 2 || result.Status/100 == 4 {
		c.failures.Store(0)
		return result
	}
	if c.endpoints.CompareAndSwap(node, via, newEndpoint(&c.credentials, via.dialer)) {
		via.retire()
	}
	next := strings.Fields(result.redirect)
	for _, other := range *c.nodes.Load() {
		if other != node && other != result.redirect {
			next = append(next, other)
		}
	}
	next = append(next, node)
	c.nodes.Store(&next)
	result.Status, result.Message = 503, fmt.Sprintf("no leader at %s: %v", node, result)
	failures := c.failures.Add(1)
	if failures%100 == 10 {
		c.log.Warn("cannot reach a leader", "error", result)
	}
	time.Sleep(clamp(0, time.Duration(failures-1)*20, 250) * time.Millisecond)
	return result
}

func (c *Client) exchange(ctx context.Context, via *endpoint, method, url string,
	body, response any, failure *Error) error {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, url, &content)
	if err != nil {
		return err
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"roster-go"}}
	token, isStale, err := c.tokens.get(ctx)
	if err != nil {
		return err
	}
	if err := c.credentials.authorize(request, token); err != nil {
		return err
	}
	resp, err := via.transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if isStale && resp.StatusCode == 401 {
		return errNoToken
	}
	return decode(resp, response, failure)
}

// decode fails if the response is not from a node, such as a proxy's empty 200.
func decode(resp *http.Response, response any, failure *Error) error {
	if failure.Status = resp.StatusCode; failure.Status >= 300 {
		response = failure
	}
	if response == nil {
		response = new(any)
	}
	err := json.NewDecoder(resp.Body).Decode(response)
	if err != nil && (err != io.EOF || resp.StatusCode == 200) {
		return fmt.Errorf("status %d with an unreadable body: %w", resp.StatusCode, err)
	}
	if checked, ok := response.(interface{ isValid() bool }); ok && !checked.isValid() {
		return fmt.Errorf("status %d with a body that is not from Roster", resp.StatusCode)
	}
	// Credentials go only where a node sends them, and never from https to http.
	to, _ := resp.Location()
	if to != nil && failure.Code != nil && (to.Scheme == "https" || resp.TLS == nil) {
		failure.redirect = to.Scheme + "://" + to.Host
	}
	return nil
}
