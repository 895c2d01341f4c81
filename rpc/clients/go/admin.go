package roster

// Shard management and owner lookup. A worker needs none of them.

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"
)

const watchWait = 5 * time.Second // Bounds how long a watch stays at an unresponsive node.
const maxBatch = 4000             // This many names of the maximum length fit into a request.

// Owner is the member that has a shard.
type Owner struct {
	OwnerEpoch            int64 `json:"owner_epoch"`
	Member, Name, Address string
}

type ownersResponse struct {
	Cluster        string
	Version, Since int64
	Owners         map[string]*Owner
}

func (r *ownersResponse) isValid() bool { return r.Version != 0 || r.Owners != nil }

// CreateShards creates the shards, and the topic, unless they exist.
func (c *Client) CreateShards(ctx context.Context, topic string, names ...string) error {
	return c.changeShards(ctx, topic, "create", names)
}

// DeleteShards deletes the shards and their offsets, once their owners have released them.
func (c *Client) DeleteShards(ctx context.Context, topic string, names ...string) error {
	return c.changeShards(ctx, topic, "delete", names)
}

// changeShards sends a long list in several requests.
func (c *Client) changeShards(ctx context.Context, topic, verb string, names []string) error {
	for {
		batch := names[:min(len(names), maxBatch)]
		err := c.Call(ctx, "POST", pathOf("topics", topic, "shards"), object{verb: batch}, nil)
		if names = names[len(batch):]; err != nil || len(names) == 0 {
			return err
		}
	}
}

// DeleteShardsAndWait is like DeleteShards, and reports whether all were released within wait.
func (c *Client) DeleteShardsAndWait(ctx context.Context, topic string, wait time.Duration,
	names ...string) (bool, error) {
	if err := c.DeleteShards(ctx, topic, names...); err != nil {
		return false, err
	}
	for deadline := time.Now().Add(wait); len(names) > 0; {
		left := clamp(0, time.Until(deadline), maxWait)
		shard := fmt.Sprintf("shards/%s?wait_ms=%d", url.PathEscape(names[0]), left.Milliseconds())
		status, err := c.request(ctx, "DELETE", pathOf("topics", topic, shard), nil, nil, left)
		if status == 204 {
			names = names[1:]
		} else if err != nil || left == 0 {
			return false, err
		}
	}
	return true, nil
}

// ListShards returns the sorted names of a topic's shards, without those that are being deleted.
func (c *Client) ListShards(ctx context.Context, topic string) (names []string, err error) {
	for query := "shards"; ; {
		var page struct {
			Shards []struct {
				Name, Phase string
				Partition   int
			}
			Next string
		}
		err := c.Call(ctx, "GET", pathOf("topics", topic, query), nil, &page)
		if e := new(Error); errors.As(err, &e) && e.Name == "UNKNOWN_TOPIC_OR_PARTITION" {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		for _, shard := range page.Shards {
			switch shard.Phase {
			case "live":
				names = append(names, shard.Name)
			case "":
				names = append(names, fmt.Sprint(shard.Partition))
			}
		}
		if page.Next == "" {
			slices.Sort(names)
			return names, nil
		}
		query = "shards?after=" + url.QueryEscape(page.Next)
	}
}

// SyncShards creates and deletes shards so that the topic has exactly these. This is not atomic.
// An empty list is an error unless allowEmpty is set.
func (c *Client) SyncShards(ctx context.Context, topic string, names []string,
	allowEmpty bool) (created, deleted []string, err error) {
	if len(names) == 0 && !allowEmpty {
		return nil, nil, fmt.Errorf("an empty list deletes all shards of %s: set allowEmpty", topic)
	}
	existing, err := c.ListShards(ctx, topic)
	created, deleted = difference(names, existing), difference(existing, names)
	if err == nil && len(created) > 0 {
		err = c.CreateShards(ctx, topic, created...)
	}
	if err == nil && len(deleted) > 0 {
		err = c.DeleteShards(ctx, topic, deleted...)
	}
	if err != nil {
		return nil, nil, err
	}
	return created, deleted, nil
}

func difference(names, without []string) []string {
	set := map[string]bool{}
	for _, name := range names {
		set[name] = true
	}
	for _, name := range without {
		delete(set, name)
	}
	return sortedKeys(set)
}

// Owner returns the owner of "topic/name", or nil.
func (c *Client) Owner(ctx context.Context, group, shard string) (*Owner, error) {
	var result ownersResponse
	id := url.URL{Path: shard}
	err := c.Call(ctx, "GET", pathOf("groups", group, "owners/"+id.EscapedPath()), nil, &result)
	return result.Owners[shard], err
}

// Watch calls seen with all owners, now and after each change, until ctx ends. It retries
// through outages. Seen may keep the map, but must not change it.
func (c *Client) Watch(ctx context.Context, group string, seen func(map[string]*Owner)) error {
	var last ownersResponse
	for ctx.Err() == nil {
		var result ownersResponse
		query := fmt.Sprintf("owners?cluster=%s&version=%d&wait_ms=%d",
			url.QueryEscape(last.Cluster), last.Version, watchWait.Milliseconds())
		path := pathOf("groups", group, query)
		outcome := c.attempt(ctx, "GET", path, nil, &result, watchWait+requestTimeout)
		if outcome.Status != 200 && outcome.Status != 503 {
			return outcome
		}
		// A version has a meaning only within its cluster.
		isUnchanged := result.Cluster == last.Cluster && result.Version == last.Version
		if outcome.Status == 503 || (isUnchanged && last.Owners != nil) {
			continue
		}
		for shard, owner := range last.Owners {
			if _, hasChanged := result.Owners[shard]; result.Since != 0 && !hasChanged {
				result.Owners[shard] = owner
			}
		}
		for shard, owner := range result.Owners {
			if owner == nil {
				delete(result.Owners, shard)
			}
		}
		last = result
		seen(result.Owners)
	}
	return ctx.Err()
}

func pathOf(kind, name, rest string) string {
	return "/v1/" + kind + "/" + url.PathEscape(name) + "/" + rest
}
