package roster

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Owner is the member that has a shard.
type Owner struct {
	OwnerEpoch            int64 `json:"owner_epoch"`
	Member, Name, Address string
}

type ownersAnswer struct {
	Version int64
	Since   *int64
	Owners  map[string]*Owner
}

// Owner returns the owner of "topic/name", or nil.
func (c *Client) Owner(ctx context.Context, group, shard string) (*Owner, error) {
	var told ownersAnswer
	topic, name, _ := strings.Cut(shard, "/")
	err := c.Call(ctx, "GET", pathOf("groups", group, "owners", topic, name), nil, &told)
	return told.Owners[shard], err
}

// Owners returns the owner of each shard that has one.
func (c *Client) Owners(ctx context.Context, group string) (map[string]*Owner, error) {
	var told ownersAnswer
	err := c.Call(ctx, "GET", pathOf("groups", group, "owners"), nil, &told)
	return told.Owners, err
}

// Watch calls seen with all owners, now and after each change, until ctx ends. It outlasts any
// outage. Seen may keep the map, but must not change it.
func (c *Client) Watch(ctx context.Context, group string, seen func(map[string]*Owner)) error {
	path := pathOf("groups", group, "owners")
	r, last := request{"GET", path, nil, answerTime}, ownersAnswer{Version: -1}
	for {
		var told ownersAnswer
		err := c.repeat(ctx, r, &told)
		if err != nil && !errors.Is(err, ErrUnreachable) {
			return err
		}
		if err != nil || told.Version == last.Version {
			continue
		}
		for shard, owner := range last.Owners {
			if _, hasChanged := told.Owners[shard]; told.Since != nil && !hasChanged {
				told.Owners[shard] = owner
			}
		}
		for shard, owner := range told.Owners {
			if owner == nil {
				delete(told.Owners, shard)
			}
		}
		r.path = fmt.Sprintf("%s?version=%d&wait_ms=%d", path, told.Version, holdTime.Milliseconds())
		r.timeout, last = holdTime+answerTime, told
		seen(told.Owners)
	}
}
