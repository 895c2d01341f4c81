package roster

// Sends requests to the leader, with failover.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"
)

const (
	requestTimeout = 3 * time.Second  // for one attempt, in addition to any long poll
	maxWait        = 25 * time.Second // the longest long poll that a node allows
	retryTime      = 10 * time.Second // for all attempts
	retryDelayStep = 20 * time.Millisecond
	maxRetryDelay  = 250 * time.Millisecond

	resolveInterval = 30 * time.Second
)

type request struct {
	method, path   string
	body, response any           // Both may be nil.
	wait           time.Duration // how long the node may hold a long poll
	purpose        purpose       // A GET needs none.
}

// purposeAt returns the purpose whose rules apply to the request at that node.
func (r request) purposeAt(node string) purpose {
	mayGoAnywhere := r.method == http.MethodGet || strings.HasPrefix(node, "https:")
	if r.purpose == joinOrChange && mayGoAnywhere {
		return readOrLeave
	}
	return r.purpose
}

// outcome is the result of one attempt. The exported fields are the body of an error response.
type outcome struct {
	status   int
	redirect string // the leader's URL, or the https URL of a port with TLS

	Message   string `json:"message"`
	ErrorName string `json:"error"`
	ErrorCode *int   `json:"error_code"`
}

func (o outcome) asError() error {
	return &RequestError{StatusCode: o.status, ErrorName: o.ErrorName, Message: o.Message}
}

func unavailable(message string) outcome {
	return outcome{status: http.StatusServiceUnavailable, Message: message}
}

// verifiable is a response that can be told from the 200 with which a proxy may respond by itself.
type verifiable interface {
	isFromRoster() bool
}

// send repeats the request until a leader responds, and returns the status of a success.
func (c *Client) send(ctx context.Context, r request) (status int, err error) {
	deadline := time.Now().Add(r.wait + retryTime)
	for ctx.Err() == nil {
		result := c.attempt(ctx, r, requestTimeout)
		if result.status < http.StatusMultipleChoices {
			return result.status, nil
		}
		if result.status != http.StatusServiceUnavailable || time.Now().After(deadline) {
			return 0, result.asError()
		}
	}
	return 0, ctx.Err()
}

// attempt asks the first node. If that fails, the status is 503, and another node comes first.
func (c *Client) attempt(ctx context.Context, r request, timeout time.Duration) outcome {
	node := (*c.nodes.Load())[0]
	via := c.endpointOf(node)

	limited, cancel := context.WithTimeout(ctx, r.wait+timeout)
	defer cancel()
	t := &trip{purpose: r.purposeAt(node)}
	result, err := c.exchange(limited, via, t, node, r)

	// A lack of open files passes, unlike other reasons why credentials cannot be read.
	lacksFiles := errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
	switch {
	case errors.Is(err, errCredentials) && !lacksFiles:
		return outcome{status: http.StatusUnauthorized, Message: err.Error()}
	case errors.Is(err, context.Canceled):
		return unavailable(err.Error()) // The node is not at fault.
	case errors.Is(err, context.DeadlineExceeded) && r.purpose != renew:
		via.keepLateAnswer() // All lookups may be slower than an attempt.
		result = unavailable(err.Error())
	case err != nil:
		result = unavailable(err.Error())
	}
	if result.status == http.StatusUnauthorized || result.status == http.StatusMisdirectedRequest {
		// Only this node may have a wrong clock, or not know the name.
		c.failOver(node, via, t, "")
	}
	if class := result.status / 100; class == 2 || class == 4 {
		c.failures.Store(0)
		return result
	}

	c.failOver(node, via, t, result.redirect)
	result.Message = fmt.Sprintf("no leader at %s: %v", node, result.asError())
	result.status = http.StatusServiceUnavailable

	// A few failures are normal during an election, and a long outage must not flood the log.
	failures := c.failures.Add(1)
	if failures%100 == 10 {
		c.logQueue.logger().Warn("cannot reach a leader", "error", result.asError())
	}
	sleep(ctx.Done(), min(time.Duration(failures-1)*retryDelayStep, maxRetryDelay))
	return result
}

// failOver moves the failed node to the end of the list, and any redirect to its front.
func (c *Client) failOver(failed string, via *endpoint, t *trip, redirect string) {
	// Concurrent requests fail together. Only one of them may skip to the next address.
	if c.endpoints.CompareAndSwap(failed, via, newEndpoint(c.auth, via.dialer, via.isConfigured)) {
		via.retire(t)
	}

	var nodes []string
	if redirect != "" {
		c.endpointOf(redirect).noteRedirect()
		nodes = append(nodes, redirect)
	}
	var others []string
	for _, node := range *c.nodes.Load() {
		if node == failed || node == redirect {
			continue
		}
		if c.endpointOf(node).hasLateAnswer() {
			nodes = append(nodes, node) // The answer would expire before the node's turn.
		} else {
			others = append(others, node)
		}
	}
	nodes = append(nodes, others...)
	nodes = append(nodes, failed)
	c.nodes.Store(&nodes)
}

func (c *Client) exchange(ctx context.Context, via *endpoint, t *trip, node string,
	r request) (outcome, error) {
	var content bytes.Buffer
	if r.body != nil {
		if err := json.NewEncoder(&content).Encode(r.body); err != nil {
			return outcome{}, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, r.method, node+r.path, &content)
	if err != nil {
		return outcome{}, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "roster-go")

	token, isStale, err := c.auth.tokens.get(ctx)
	if err != nil {
		return outcome{}, err
	}
	if err := c.auth.authorize(req, token); err != nil {
		return outcome{}, err
	}

	resp, err := via.roundTrip(req, t)
	if err != nil {
		return outcome{}, err
	}
	defer resp.Body.Close()
	if isStale && resp.StatusCode == http.StatusUnauthorized {
		return outcome{}, errNoToken // The provider's next token may be accepted.
	}
	if r.method == http.MethodDelete && resp.StatusCode == http.StatusOK {
		// A node responds with 202 or 204.
		return outcome{}, errors.New("status 200 to a DELETE, which is not from Roster")
	}
	return decode(resp, r.response)
}

// decode reads a success into target. It fails if the response is not from a node.
func decode(resp *http.Response, target any) (outcome, error) {
	result := outcome{status: resp.StatusCode}
	if result.status >= http.StatusMultipleChoices {
		target = &result
	} else if target == nil {
		target = new(any)
	}

	err := json.NewDecoder(resp.Body).Decode(target)
	isValidlyEmpty := err == io.EOF && result.status != http.StatusOK
	if err != nil && !isValidlyEmpty {
		return result, fmt.Errorf("status %d with an unreadable body: %w", result.status, err)
	}
	if body, ok := target.(verifiable); ok && !body.isFromRoster() {
		return result, fmt.Errorf("status %d with a body that is not from Roster", result.status)
	}

	// Credentials go only where a node sends them, and never from https to http.
	if to, err := resp.Location(); err == nil {
		isFromNode := result.ErrorCode != nil
		isDowngrade := resp.TLS != nil && to.Scheme != "https"
		if isFromNode && !isDowngrade {
			result.redirect = to.Scheme + "://" + to.Host
		}
	}
	return result, nil
}
