package roster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

const tokenWait = 100 * time.Millisecond // before requests use the previous token
const tokenTimeout = 30 * time.Second    // before a call of the provider is abandoned

var errNoToken = errors.New("the token provider timed out")

// tokenSource keeps a slow token provider from delaying requests. Concurrent ones share a call.
type tokenSource struct {
	sync.Mutex
	provider func(context.Context) (string, error) // If it is nil, last never changes.
	log      *slog.Logger
	last     lastGood[string]
	pending  *tokenCall
}

type tokenCall struct {
	began time.Time
	done  chan struct{}
	err   error
}

func (t *tokenSource) latest() string { return t.last.latest() }

// get returns a token, which is stale if the provider is still working on the next one.
func (t *tokenSource) get(ctx context.Context) (token string, isStale bool, err error) {
	if t.provider == nil {
		return t.latest(), false, nil
	}
	call := t.refresh()
	var slow <-chan time.Time
	if t.latest() != "" {
		slow = time.After(tokenWait - time.Since(call.began))
	}
	select {
	case <-call.done:
		return t.latest(), false, call.err
	case <-slow:
		return t.latest(), true, nil
	case <-ctx.Done():
		return "", false, fmt.Errorf("%w: %w", errNoToken, ctx.Err())
	}
}

func (t *tokenSource) refresh() *tokenCall {
	t.Lock()
	defer t.Unlock()
	if t.pending == nil || time.Since(t.pending.began) > tokenTimeout {
		t.pending = &tokenCall{began: time.Now(), done: make(chan struct{})}
		go t.run(t.pending)
	}
	return t.pending
}

func (t *tokenSource) run(call *tokenCall) {
	defer close(call.done)
	ctx, cancel := context.WithTimeout(context.Background(), tokenTimeout)
	defer cancel()
	var token string
	err := isolate(func() (err error) {
		token, err = t.provider(ctx)
		return err
	})
	if err == nil {
		token, err = checkedToken(token)
	}
	_, call.err = t.last.update(token, err, "token", t.log)

	t.Lock()
	defer t.Unlock()
	if t.pending == call {
		t.pending = nil
	}
}

func checkedToken(text string) (string, error) {
	token := strings.TrimSpace(text)
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if token == "" || strings.ContainsFunc(token, isUnprintable) {
		return "", errors.New("the token is empty, or is not printable ASCII")
	}
	return token, nil
}
