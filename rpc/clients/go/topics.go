package roster

// Creates, deletes and lists the shards of a topic.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

const maxBatch = 4000 // This many names of the maximum length fit into a request.

type shardChangeResponse struct {
	CreatedCount *int `json:"created_count"`
}

func (r *shardChangeResponse) isFromRoster() bool { return r.CreatedCount != nil }

type shardPage struct {
	Shards []struct {
		Name, Phase string
		Partition   int
	}
	Version int64
	Next    string
}

func (p *shardPage) isFromRoster() bool { return p.Shards != nil }

// CreateShards creates the shards, and the topic, unless they exist.
func (c *Client) CreateShards(ctx context.Context, topic string, names ...string) error {
	return c.changeShards(ctx, topic, "create", names, nil)
}

// CreateShardsRequiring is like [Client.CreateShards]. The shards, also existing ones, then run
// only on workers that have all these labels.
func (c *Client) CreateShardsRequiring(
	ctx context.Context, topic string, labels []string, names ...string,
) error {
	return c.changeShards(ctx, topic, "create", names, labels)
}

// DeleteShards asks the owners to release the shards, which are then deleted with their offsets.
// It does not wait for that.
func (c *Client) DeleteShards(ctx context.Context, topic string, names ...string) error {
	return c.changeShards(ctx, topic, "delete", names, nil)
}

// DeleteShardsAndWait is like [Client.DeleteShards], but waits until nobody works on the shards.
// If ctx ends during that wait, the deletion continues.
func (c *Client) DeleteShardsAndWait(ctx context.Context, topic string, names ...string) error {
	if err := c.DeleteShards(ctx, topic, names...); err != nil {
		return err
	}
	query := fmt.Sprintf("?wait_ms=%d", maxWait.Milliseconds())
	for len(names) > 0 {
		path := pathOf("topics", topic, "shards", names[0]) + query
		status, err := c.send(ctx, request{method: http.MethodDelete, path: path, wait: maxWait})
		if err != nil {
			return err
		}
		if status == http.StatusNoContent {
			names = names[1:]
		}
	}
	return nil
}

// ListShards returns the sorted names of a topic's shards, without deleted and stopped ones.
// A topic that does not exist has none.
func (c *Client) ListShards(ctx context.Context, topic string) ([]string, error) {
	live := map[string]bool{}
	query := ""
	for {
		page, err := c.readPage(ctx, topic, query)
		if err != nil {
			return nil, err
		}
		for _, shard := range page.Shards {
			switch shard.Phase {
			case "live":
				live[shard.Name] = true
			case "": // Numbered shards have neither a phase nor a name.
				live[strconv.Itoa(shard.Partition)] = true
			}
		}
		if page.Next == "" {
			return sortedKeys(live), nil
		}
		query = "?after=" + url.QueryEscape(page.Next)
	}
}

// readPage gives a missing topic version 0 and no shards.
func (c *Client) readPage(ctx context.Context, topic, query string) (shardPage, error) {
	var page shardPage
	err := c.Call(ctx, http.MethodGet, pathOf("topics", topic, "shards")+query, nil, &page)
	failure, ok := errors.AsType[*RequestError](err)
	if ok && failure.ErrorName == "UNKNOWN_TOPIC_OR_PARTITION" {
		return shardPage{}, nil
	}
	return page, err
}

// changeShards takes the action "create" or "delete".
func (c *Client) changeShards(
	ctx context.Context, topic, action string, names, requires []string,
) error {
	path := pathOf("topics", topic, "shards")
	for start := 0; start < len(names); start += maxBatch {
		body := map[string][]string{action: names[start:min(start+maxBatch, len(names))]}
		if requires != nil {
			body["requires"] = requires
		}
		if err := c.Call(ctx, http.MethodPost, path, body, new(shardChangeResponse)); err != nil {
			return err
		}
	}
	return nil
}
