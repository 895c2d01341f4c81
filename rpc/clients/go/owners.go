package roster

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const watchWait = 5 * time.Second // Bounds how long a watch stays at an unresponsive node.

// Owner is the member that has a shard.
type Owner struct {
	OwnerEpoch int64  `json:"owner_epoch"` // Send it with a call, for [Worker.Hold].
	MemberID   string `json:"member_id"`   // the member's public id
	Name       string `json:"name"`        // the worker's Name, if it has one
	Address    string `json:"address"`     // the worker's Address, if it has one
}

type ownersResponse struct {
	Cluster string
	Version int64
	Since   int64             // If it is not 0, Owners has only the changes since that version.
	Owners  map[string]*Owner // nil for a shard that has lost its owner
}

func (r *ownersResponse) isFromRoster() bool { return r.Version != 0 || r.Owners != nil }

func (r *ownersResponse) applyTo(owners map[string]Owner) {
	if r.Since == 0 {
		clear(owners)
	}
	for id, owner := range r.Owners {
		if owner == nil {
			delete(owners, id)
		} else {
			owners[id] = *owner
		}
	}
}

// Owner returns the owner of the shard "topic/name", or [ErrNoOwner].
func (c *Client) Owner(ctx context.Context, group, shardID string) (Owner, error) {
	topic, name, _ := strings.Cut(shardID, "/")
	path := pathOf("groups", group, "owners", topic, name)
	var response ownersResponse
	if err := c.Call(ctx, http.MethodGet, path, nil, &response); err != nil {
		return Owner{}, err
	}
	owner := response.Owners[shardID]
	if owner == nil {
		return Owner{}, ErrNoOwner
	}
	return *owner, nil
}

// Watch calls onChange with a new map of all owners by shard id, now and after each change.
// It retries through outages, and returns when ctx ends or the cluster rejects the request.
func (c *Client) Watch(ctx context.Context, group string, onChange func(map[string]Owner)) error {
	var last ownersResponse
	owners := map[string]Owner{}
	for ctx.Err() == nil {
		var response ownersResponse
		query := fmt.Sprintf("?cluster=%s&version=%d&wait_ms=%d",
			url.QueryEscape(last.Cluster), last.Version, watchWait.Milliseconds())
		result := c.attempt(ctx, request{
			method:   http.MethodGet,
			path:     pathOf("groups", group, "owners") + query,
			response: &response,
			wait:     watchWait,
		}, requestTimeout)
		if result.status == http.StatusServiceUnavailable {
			continue
		}
		if result.status != http.StatusOK {
			return result.asError()
		}

		// A version has a meaning only within its cluster.
		hasChanged := response.Cluster != last.Cluster || response.Version != last.Version
		isFirst := last.Owners == nil
		if hasChanged || isFirst {
			last = response
			response.applyTo(owners)
			onChange(maps.Clone(owners))
		}
	}
	return ctx.Err()
}
