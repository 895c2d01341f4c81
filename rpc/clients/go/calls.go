package roster

// The calls of routers and operators. A worker needs none of them.

import (
	"context"
	"fmt"
	"net/url"
)

// Owner is the member that has a shard.
type Owner struct {
	OwnerEpoch            int64 `json:"owner_epoch"`
	Member, Name, Address string
}

type ownersAnswer struct {
	Version, Since int64
	Owners         map[string]*Owner
}

// CreateShards makes the shards that do not exist yet, and the topic if need be.
func (c *Client) CreateShards(ctx context.Context, topic string, names ...string) error {
	return c.Call(ctx, "POST", pathOf("topics", topic, "shards"), object{"create": names}, nil)
}

// DeleteShards asks their owners to stop. Then the shards go, with their progress.
func (c *Client) DeleteShards(ctx context.Context, topic string, names ...string) error {
	return c.Call(ctx, "POST", pathOf("topics", topic, "shards"), object{"delete": names}, nil)
}

// Owner returns the owner of "topic/name", or nil.
func (c *Client) Owner(ctx context.Context, group, shard string) (*Owner, error) {
	var told ownersAnswer
	id := url.URL{Path: shard}
	err := c.Call(ctx, "GET", pathOf("groups", group, "owners/"+id.EscapedPath()), nil, &told)
	return told.Owners[shard], err
}

// Watch calls seen with all owners, now and after each change, until ctx ends. It outlasts any
// outage. Seen may keep the map, but must not change it.
func (c *Client) Watch(ctx context.Context, group string, seen func(map[string]*Owner)) error {
	var last ownersAnswer
	for ctx.Err() == nil {
		var told ownersAnswer
		query := fmt.Sprintf("owners?version=%d&wait_ms=%d", last.Version, holdTime.Milliseconds())
		path := pathOf("groups", group, query)
		outcome := c.attempt(ctx, "GET", path, nil, &told, holdTime+answerTime)
		if outcome.Status != 200 && outcome.Status != 503 {
			return outcome
		}
		if outcome.Status == 503 || (told.Version == last.Version && last.Owners != nil) {
			continue
		}
		for shard, owner := range last.Owners {
			if _, hasChanged := told.Owners[shard]; told.Since != 0 && !hasChanged {
				told.Owners[shard] = owner
			}
		}
		for shard, owner := range told.Owners {
			if owner == nil {
				delete(told.Owners, shard)
			}
		}
		last = told
		seen(told.Owners)
	}
	return ctx.Err()
}

func pathOf(kind, name, rest string) string {
	return "/v1/" + kind + "/" + url.PathEscape(name) + "/" + rest
}
