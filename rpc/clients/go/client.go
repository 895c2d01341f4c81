package roster

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const defaultPort = "9095"

var portSuffix = regexp.MustCompile(`:\d+$`)

// Config configures a [Client]. Only Nodes is required.
type Config struct {
	// Nodes have the form "[https://]host[:9095]". One name with an address for each node will do.
	Nodes []string

	// Credentials default to the environment.
	Credentials Credentials

	// Logger also serves the client's workers. The default is [slog.Default].
	Logger *slog.Logger
}

// Client manages shards and looks up owners. A call tries the nodes for ten seconds, and then fails
// with [ErrUnavailable]. Create a client with [NewClient]. It is safe for concurrent use.
type Client struct {
	nodes      atomic.Pointer[[]string] // URLs, the presumed leader first
	failures   atomic.Int64             // consecutive failed attempts
	endpoints  sync.Map                 // an *endpoint for each URL
	configured []string                 // the URLs of Config.Nodes
	auth       *authenticator
	log        *slog.Logger
	logQueue   *logQueue // in front of log, for the heartbeat's path

	resolveAt time.Duration // when the heartbeat loop next looks up all names; a result of now
}

// NewClient returns a client, which connects on first use. It fails if the config is invalid.
func NewClient(config Config) (*Client, error) {
	if len(config.Nodes) == 0 {
		return nil, errors.New("roster: at least one node is required")
	}

	c := &Client{log: config.Logger}
	if c.log == nil {
		c.log = slog.Default().With("logger", "roster")
	}
	c.logQueue = &logQueue{target: c.log}
	c.auth = newAuthenticator(config.Credentials, c.logQueue.logger())

	for _, node := range config.Nodes {
		c.configured = append(c.configured, c.urlOf(node))
	}
	c.nodes.Store(&c.configured)
	return c, nil
}

// fork returns a client with its own connections and its own order of nodes, for heartbeats.
// Otherwise a change of shards that fails for lack of DNS would lead them away from their leader.
func (c *Client) fork() *Client {
	forked := &Client{configured: c.configured, auth: c.auth, log: c.log, logQueue: c.logQueue}
	forked.nodes.Store(c.nodes.Load())
	return forked
}

func (c *Client) endpointOf(node string) *endpoint {
	stored, isKnown := c.endpoints.Load(node)
	if !isKnown {
		created := newEndpoint(c.auth, newDialer(node), slices.Contains(c.configured, node))
		stored, _ = c.endpoints.LoadOrStore(node, created)
	}
	return stored.(*endpoint)
}

// resolveAllIfDue looks up all names in the background, so that a later failover needs no DNS.
func (c *Client) resolveAllIfDue() {
	if now() < c.resolveAt {
		return
	}
	c.resolveAt = now() + resolveInterval
	for _, node := range *c.nodes.Load() {
		if via := c.endpointOf(node); !via.isNumeric {
			via.startLookup()
		}
	}
}

// addresses returns the last answer for each node that has a name.
func (c *Client) addresses() map[string][]string {
	addresses := map[string][]string{}
	for _, node := range *c.nodes.Load() {
		if via := c.endpointOf(node); !via.isNumeric {
			addresses[node] = via.known()
		}
	}
	return addresses
}

// Close closes the idle connections. Stop the client's workers, watches and routers first.
func (c *Client) Close() {
	c.endpoints.Range(func(_, stored any) bool {
		stored.(*endpoint).transport.CloseIdleConnections()
		return true
	})
}

// Call sends a request for which the client has no method. It encodes body as JSON, and decodes
// the result into response. Both may be nil.
func (c *Client) Call(ctx context.Context, method, path string, body, response any) error {
	_, err := c.send(ctx, request{method: method, path: path, body: body, response: response})
	return err
}

func (c *Client) urlOf(node string) string {
	node = strings.TrimRight(node, "/")
	if !portSuffix.MatchString(node) {
		node += ":" + defaultPort
	}
	if strings.Contains(node, "://") {
		return node
	}
	if c.auth.areGiven() {
		return "https://" + node
	}
	return "http://" + node
}

func pathOf(segments ...string) string {
	path := "/v1"
	for _, segment := range segments {
		path += "/" + url.PathEscape(segment)
	}
	return path
}
