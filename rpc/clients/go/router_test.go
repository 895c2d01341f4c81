package roster_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"roster"
)

func TestKeysAreHashedAsByKafka(t *testing.T) {
	vectors, err := os.ReadFile("../conformance/shard_for.csv")
	expect(t, err, nil)
	for _, line := range strings.Fields(string(vectors))[1:] {
		row := strings.Split(line, ",")
		count, _ := strconv.Atoi(row[0])
		expect(t, roster.ShardFor("t", row[2], count), "t/"+row[1])
	}
}

func TestTheRouterRetriesOnlyAMissingOrWrongOwner(t *testing.T) {
	node, worker := start(t)
	ctx, stop := context.WithCancel(background)
	defer stop()
	router := node.Client.Router(ctx, group)
	brief, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	err := router.Call(brief, "bots/alice", nil)
	expectError(t, err, roster.ErrNotOwner)
	expectError(t, err, context.DeadlineExceeded)

	ended := make(chan error)
	go func() { ended <- worker.Run(ctx) }()
	calls := 0
	err = router.Call(ctx, "bots/alice", func(_ context.Context, owner roster.Owner) error {
		calls++
		if calls == 1 {
			return roster.ErrNotOwner
		}
		fail := func(context.Context, roster.Shard) error { return io.EOF }
		return worker.Hold(ctx, "bots/alice", owner.OwnerEpoch, fail)
	})
	expectError(t, err, io.EOF)
	stop()
	expect(t, <-ended, nil)
}

// startCallee counts each request as an effect. It then responds, redirects to an address that
// refuses connections, or closes the connection as in a crash.
func startCallee(t *testing.T) (url, refusing string, effects *atomic.Int32) {
	gone := httptest.NewUnstartedServer(nil)
	refusing = "http://" + gone.Listener.Addr().String()
	defer gone.Close()
	effects = new(atomic.Int32)
	callee := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		effects.Add(1)
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, refusing, http.StatusSeeOther)
		case "/crash":
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(callee.Close)
	return callee.URL, refusing, effects
}

func TestARefusalAfterARedirectIsNotRetried(t *testing.T) {
	node, _ := start(t)
	joinByHand(t, node.Client, "here:80")
	url, _, effects := startCallee(t)
	send := func(context.Context, roster.Owner) error {
		if effects.Load() > 0 {
			return errors.New("the call is repeated")
		}
		_, err := http.Post(url+"/redirect", "", nil)
		return err
	}
	err := node.Client.Router(t.Context(), group).Call(t.Context(), "bots/alice", send)
	expectError(t, err, syscall.ECONNREFUSED)
}

func TestTheDocumentedClientHasEachEffectOnce(t *testing.T) {
	node, _ := start(t)
	joinByHand(t, node.Client, "here:80")
	router := node.Client.Router(t.Context(), group)
	url, refusing, effects := startCallee(t)
	client := http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	call := func(path string) error {
		target := refusing
		return router.Call(t.Context(), "bots/alice", func(context.Context, roster.Owner) error {
			response, err := client.Post(target+path, "", nil)
			target = url
			if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "dial" {
				return roster.ErrNotOwner
			}
			if err != nil {
				return err
			}
			_, _ = io.Copy(io.Discard, response.Body) // The crash then meets a kept connection.
			return response.Body.Close()
		})
	}
	expect(t, call("/"), nil)
	expect(t, call("/redirect"), nil)
	expectError(t, call("/crash"), io.EOF)
	expect(t, int(effects.Load()), 3)
}
