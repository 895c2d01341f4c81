package roster

// Credentials stand in the environment, which the keeper inherits. Their files are read for each
// request or connection, so they can be renewed.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

const (
	patience   = 10 * time.Second // A call tries the nodes for so long.
	answerTime = 3 * time.Second  // for an answer that the node does not hold on purpose
	holdTime   = 25 * time.Second // A node holds no answer for longer.
)

// Error has a status of HTTP. With 503 no leader has answered, and the call may have had its effect.
type Error struct {
	Status  int `json:"-"`
	Message string
	Code    *int // Kafka's error code, if a node has said this
}

func (e *Error) Error() string { return fmt.Sprintf("%d: %s", e.Status, e.Message) }

// Client calls the workers' port of a cluster. Goroutines may share it.
type Client struct {
	transport http.Transport
	nodes     atomic.Pointer[[]string]
	failures  atomic.Int64
}

// NewClient takes one "host:port" or "https://host:port", or more.
func NewClient(nodes ...string) *Client {
	if len(nodes) == 0 {
		panic("roster: NewClient needs at least one node")
	}
	c, urls := &Client{transport: http.Transport{DialTLSContext: dialTLS}}, []string{}
	scheme := "https://"
	if setting("CA_FILE")+setting("CERT_FILE")+setting("USER")+setting("TOKEN_FILE") == "" {
		scheme = "http://"
	}
	for _, node := range nodes {
		if !strings.Contains(node, "://") {
			node = scheme + node
		}
		urls = append(urls, node)
	}
	c.nodes.Store(&urls)
	return c
}

// Call makes any call, at whichever node answers it. Both body and answer may be nil.
func (c *Client) Call(ctx context.Context, method, path string, body, answer any) error {
	for began := time.Now(); ctx.Err() == nil; {
		if err := c.attempt(ctx, method, path, body, answer, answerTime); err == nil {
			return nil
		} else if err.Status != 503 || time.Since(began) > patience {
			return err
		}
	}
	return ctx.Err()
}

// attempt asks the first node. Any failure counts as 503, and puts another node first.
func (c *Client) attempt(ctx context.Context, method, path string, body, answer any,
	timeout time.Duration) *Error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	nodes, told := *c.nodes.Load(), new(Error)
	reply, err := c.exchange(ctx, method, nodes[0]+path, body, answer, told)
	if err == nil && reply.StatusCode != 307 && reply.StatusCode < 500 {
		c.failures.Store(0)
		if told.Status = reply.StatusCode; told.Status >= 300 {
			return told
		}
		return nil
	}
	leader := ""
	if err == nil {
		// Credentials go only where a node sends them, and never from https to http.
		to, _ := reply.Location()
		if to != nil && told.Code != nil &&
			(to.Scheme == "https" || strings.HasPrefix(nodes[0], to.Scheme+":")) {
			leader = to.Scheme + "://" + to.Host
		}
		err = fmt.Errorf("status %d", reply.StatusCode)
	}
	c.nodes.Store(rotated(nodes, leader))
	told = &Error{Status: 503, Message: fmt.Sprint(nodes[0], ": ", err)}
	failures := c.failures.Add(1)
	if failures%100 == 10 {
		log.Print("roster: no leader answers: ", told.Message)
	}
	time.Sleep(within(0, time.Duration(failures-1)*20, 250) * time.Millisecond)
	return told
}

// exchange reads a success into answer, and anything else into refusal.
func (c *Client) exchange(ctx context.Context, method, target string,
	body, answer, refusal any) (*http.Response, error) {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, target, &content)
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"roster-go"}}
	if setting("TOKEN_FILE") != "" {
		request.Header.Set("Authorization", "Bearer "+secret("TOKEN_FILE"))
	} else if user := setting("USER"); user != "" && setting("PASSWORD_FILE") != "" {
		request.SetBasicAuth(user, secret("PASSWORD_FILE"))
	} else if user != "" {
		request.SetBasicAuth(user, setting("PASSWORD"))
	}
	reply, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	if reply.StatusCode >= 300 {
		answer = refusal
	}
	text, err := io.ReadAll(reply.Body)
	if err == nil && len(text) > 0 {
		err = json.Unmarshal(text, &answer)
	}
	return reply, err
}

// rotated puts the first node last, and the leader first if it is known.
func rotated(nodes []string, leader string) *[]string {
	var next []string
	if leader != "" {
		next = append(next, leader)
	}
	for i := range nodes {
		if node := nodes[(i+1)%len(nodes)]; node != leader {
			next = append(next, node)
		}
	}
	return &next
}

func pathOf(kind, name, rest string) string {
	return "/v1/" + kind + "/" + url.PathEscape(name) + "/" + rest
}

func dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config := new(tls.Config)
	if setting("CA_FILE") != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(file("CA_FILE"))
	}
	if cert := file("CERT_FILE"); setting("CERT_FILE") != "" {
		own, err := tls.X509KeyPair(cert, append(append(file("KEY_FILE"), '\n'), cert...))
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{own}
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: answerTime}, Config: config}
	return dialer.DialContext(ctx, network, address)
}

func setting(name string) string { return os.Getenv("ROSTER_" + name) }

// A file that cannot be read counts as empty, so the login or the handshake fails.
func file(name string) []byte {
	text, err := os.ReadFile(setting(name))
	if err != nil && setting(name) != "" {
		log.Print("roster: ", err)
	}
	return text
}

func secret(name string) string {
	line, _, _ := strings.Cut(string(file(name)), "\n")
	return strings.TrimSuffix(line, "\r")
}
