package roster

// Keeps a topic's shards equal to a list.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"
)

const (
	maxSyncAttempts     = 5
	syncRetryDelay      = 100 * time.Millisecond
	defaultSyncInterval = 30 * time.Second

	// After a failed round, a worker waits for a back-off that doubles.
	minSyncBackoff = time.Second
	maxSyncBackoff = 10 * time.Second
)

// ShardSpec describes a shard that should exist.
type ShardSpec struct {
	Name string

	// IsStream marks a shard of a stream such as Kinesis. In a list, all shards have it or none.
	IsStream bool

	// Parents names at most two shards that must be finished first. Empty names are left out.
	// Only a stream shard has parents.
	Parents []string

	// Requires has the labels that the shard's worker must have. If it is nil, the shard keeps its
	// present requirements. An empty slice clears them.
	Requires []string
}

// StreamShard returns the spec of a shard as a stream lists it. The stream must never use the name
// for another shard.
func StreamShard(name string, parents ...string) ShardSpec {
	return ShardSpec{Name: name, IsStream: true, Parents: parents}
}

// ShardSpecs returns a spec for each name.
func ShardSpecs(names ...string) []ShardSpec {
	specs := make([]ShardSpec, len(names))
	for i, name := range names {
		specs[i].Name = name
	}
	return specs
}

// ListFunc returns all shards that a topic should have. It must read its source anew in each call:
// a list from a cache or a lagging replica can stop a new shard.
type ListFunc func(context.Context) ([]ShardSpec, error)

// SyncResult is the cluster's response to the last attempt of [Client.SyncShards].
type SyncResult struct {
	Created []string

	// Relisted shards have returned to the list, and resume at their offsets.
	Relisted []string

	// Unlisted shards have left the list. They keep their offsets for now.
	Unlisted []string

	// Deferred shards are in the list, but are still being deleted. A later call creates them.
	Deferred []string

	// Invalid entries were skipped, since they are not valid names.
	Invalid []string
}

type syncResponse struct {
	SyncResult
}

func (r *syncResponse) isFromRoster() bool { return r.Created != nil }

type declaredShard struct {
	Name     string   `json:"name"`
	Parents  []string `json:"parents,omitzero"`
	Requires []string `json:"requires,omitzero"`
}

// ShardSync makes a [Worker] call [Client.SyncShards] when it starts, and then at an interval.
// A failure is logged, and retried after a back-off.
type ShardSync struct {
	Topic    string
	List     ListFunc
	Interval time.Duration // on average; 30 seconds by default
}

// SyncShards makes a topic's shards follow a list, once.
//
// A shard that leaves the list is unlisted. It stops, and keeps its offsets for a week by default.
// If its name returns in that time, it resumes there, so never give an old name to a new tenant.
// The descendants and the unretired ancestors of a listed shard are kept. Invalid names are
// skipped, with a warning.
//
// For a stream such as Kinesis, list a [StreamShard] for each of its shards, in any order. One that
// leaves the list is read until every group has finished it.
//
// Any number of processes may call it at once. If the shards change while list runs, it begins
// again, and fails with [ErrSyncConflict] after five attempts. Nothing changes if list fails. Nor
// does it after a [RequestError] with status 400: the list is empty, too long, or an invalid
// listing of a stream.
func (c *Client) SyncShards(ctx context.Context, topic string, list ListFunc) (SyncResult, error) {
	for attempt := 1; ; attempt++ {
		result, err := c.trySync(ctx, topic, list)
		if !errors.Is(err, ErrSyncConflict) || attempt == maxSyncAttempts {
			return result, err
		}
		sleep(ctx.Done(), jitter(time.Duration(attempt)*syncRetryDelay))
	}
}

func (c *Client) trySync(ctx context.Context, topic string, list ListFunc) (SyncResult, error) {
	// The version must be older than the list. Then a shard that the list is too old to have was
	// created after that version, and the cluster does not unlist it.
	page, err := c.readPage(ctx, topic, "?limit=1")
	if err != nil {
		return SyncResult{}, err
	}
	specs, err := list(ctx)
	if err != nil {
		return SyncResult{}, fmt.Errorf("roster: listing the shards of %s: %w", topic, err)
	}
	body, err := encodeList(specs)
	if err != nil {
		return SyncResult{}, err
	}
	body["if_version"] = page.Version

	var response syncResponse
	_, err = c.send(ctx, request{
		method:   http.MethodPut,
		path:     pathOf("topics", topic, "shards"),
		body:     body,
		response: &response,
		wait:     maxWait,
	})
	if err != nil {
		return SyncResult{}, err
	}
	c.logSync(topic, response.SyncResult)
	return response.SyncResult, nil
}

// encodeList checks only what the request cannot express. The cluster judges the list, so that its
// doctor can report it.
func encodeList(specs []ShardSpec) (map[string]any, error) {
	names := []any{} // In JSON, nil would be null.
	var stream []declaredShard
	for _, spec := range specs {
		switch {
		case spec.IsStream:
			stream = append(stream, declare(spec))
		case len(spec.Parents) > 0:
			return nil, fmt.Errorf("roster: %s has parents, so it must be a StreamShard", spec.Name)
		case spec.Requires != nil:
			names = append(names, declaredShard{Name: spec.Name, Requires: spec.Requires})
		default:
			names = append(names, spec.Name)
		}
	}
	if len(stream) == 0 {
		return map[string]any{"names": names}, nil
	}
	if len(names) > 0 {
		return nil, errors.New("roster: the list mixes stream shards with others")
	}
	return map[string]any{"stream_shards": stream}, nil
}

func declare(spec ShardSpec) declaredShard {
	shard := declaredShard{Name: spec.Name, Parents: []string{}, Requires: spec.Requires}
	for _, parent := range spec.Parents {
		if parent != "" {
			shard.Parents = append(shard.Parents, parent)
		}
	}
	return shard
}

func (c *Client) logSync(topic string, result SyncResult) {
	logChange := func(message string, names []string) {
		if len(names) > 0 {
			c.log.Info(message, "topic", topic, "shards", summarize(names))
		}
	}
	logChange("created shards", result.Created)
	logChange("relisted shards", result.Relisted)
	logChange("unlisted shards", result.Unlisted)
	if len(result.Invalid) > 0 {
		c.log.Warn("skipped invalid shard names", "topic", topic, "shards", summarize(result.Invalid))
	}
}

func (w *Worker) syncRepeatedly(ctx context.Context, config ShardSync) {
	if config.Interval == 0 {
		config.Interval = defaultSyncInterval
	}
	retryDelay := minSyncBackoff
	for round := 1; ctx.Err() == nil; round++ {
		stopWatching := w.watchCall("the sync of " + config.Topic)
		err := isolate(func() error {
			_, err := w.Client.SyncShards(ctx, config.Topic, config.List)
			return err
		})
		stopWatching()
		if round == 1 {
			w.firstSyncs.Add(-1)
		}
		delay := config.Interval
		if err == nil {
			retryDelay = minSyncBackoff
		} else if ctx.Err() == nil {
			w.setLastError(err)
			w.Client.log.Warn("could not sync the shards", "topic", config.Topic, "error", err)
			// The worker cannot join until a sync has created its topic.
			delay = min(retryDelay, config.Interval)
			retryDelay = min(2*retryDelay, maxSyncBackoff)
		}
		sleep(ctx.Done(), jitter(delay))
	}
}

// jitter keeps processes that have started together from conflicting again and again.
func jitter(mean time.Duration) time.Duration {
	return time.Duration(float64(mean) * (0.5 + rand.Float64()))
}
