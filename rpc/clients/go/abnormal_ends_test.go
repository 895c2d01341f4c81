package roster_test

// No function of the application ends in silence.

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"roster"
)

func TestWorkThatWasNotToldToStopIsReportedAsFailing(t *testing.T) {
	for text, work := range map[string]func(roster.Shard) error{
		"runtime.Goexit":    func(roster.Shard) error { runtime.Goexit(); return nil },
		"the shard is lost": func(roster.Shard) error { return roster.ErrShardLost },
	} {
		proxy, worker := startProxied(t)
		runTwice(t, worker, work)
		expectMatch(t, proxy, "the work failed.*"+text)
		expectMatch(t, proxy, `"last_error":"[^"]*`+text)
	}
}

func TestASyncOutlastsGoexit(t *testing.T) {
	proxy, worker := startProxied(t)
	var first sync.Once
	list := func(context.Context) ([]roster.ShardSpec, error) {
		first.Do(runtime.Goexit)
		return roster.ShardSpecs("eve"), nil
	}
	worker.SyncShards = []roster.ShardSync{{Topic: "new", List: list, Interval: time.Millisecond}}
	run(t, worker)
	until(func() bool { return matches(proxy, "(?s)could not sync.*Goexit.*created shards") })
}

func TestAWarmUpAndCallbacksOutlastGoexit(t *testing.T) {
	var log transcript
	node := serveScript(t, func(heartbeat) (int, string) {
		return 200, assignment(`"prepare": {"t/b": {}}`)
	})
	worker := newWorker(newClient(t, log.config(), node))
	worker.Prepare = func(context.Context, roster.IncomingShard) error { runtime.Goexit(); return nil }
	worker.Discard = func(roster.IncomingShard) { runtime.Goexit() }
	worker.OnAssigned = func([]string) { runtime.Goexit() }
	stop := run(t, worker)
	until(func() bool { return matches(&log, "Prepare failed.*Goexit") })
	stop()
	expectMatch(t, &log, "(?s)(a callback failed.*Goexit.*){2}")
}

func TestGoexitInATokenProviderIsAnError(t *testing.T) {
	token := func(context.Context) (string, error) { runtime.Goexit(); return "", nil }
	node, _ := start(t)
	config := roster.Config{Credentials: roster.Credentials{TokenProvider: token}}
	client := newClient(t, config, "http://"+node.Workers)
	_, err := client.ListShards(background, "bots")
	expectMatch(t, err, "Goexit")
}
