package roster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const routerRetryInterval = 20 * time.Millisecond

// Router routes calls to the owners of shards. Create it with [Client.Router], and keep it for many
// calls. It is safe for concurrent use.
type Router struct {
	watching context.Context
	view     atomic.Pointer[routerView]
}

type routerView struct {
	owners map[string]Owner
	err    error // of the watch
}

// Router caches the owners of a group with a watch, until ctx ends.
func (c *Client) Router(ctx context.Context, group string) *Router {
	r := &Router{watching: ctx}
	r.view.Store(&routerView{})
	go func() {
		for {
			err := c.Watch(ctx, group, func(owners map[string]Owner) {
				r.view.Store(&routerView{owners: owners})
			})
			if ctx.Err() != nil {
				return
			}
			c.log.Warn("the watch was rejected", "group", group, "error", err)
			r.view.Store(&routerView{owners: r.view.Load().owners, err: err})
			sleep(ctx.Done(), backoff)
		}
	}()
	return r
}

// Call returns the result of send, whose client must neither retry nor follow redirects. It retries
// while there is no owner, or send returns ErrNotOwner. Any other error may follow an effect.
// When ctx or the router's context ends, the error wraps ErrNotOwner and the cause.
func (r *Router) Call(ctx context.Context, shardID string,
	send func(context.Context, Owner) error) error {
	var err error
	for ctx.Err() == nil && r.watching.Err() == nil {
		if owner, ok := r.view.Load().owners[shardID]; ok {
			err = send(ctx, owner)
			if !errors.Is(err, ErrNotOwner) {
				return err
			}
		}
		sleep(ctx.Done(), routerRetryInterval)
	}
	cause := errors.Join(ctx.Err(), r.watching.Err(), r.view.Load().err, err)
	return fmt.Errorf("%w: no owner of %s accepted the call: %w", ErrNotOwner, shardID, cause)
}

// ShardFor returns "topic/N", where N is the partition that Kafka's Java producer chooses for the
// key. It panics unless shardCount is positive.
func ShardFor[Key ~string | ~[]byte](topic string, key Key, shardCount int) string {
	if shardCount < 1 {
		panic("roster: shardCount must be positive")
	}
	hash := int(murmur2([]byte(key)) & 0x7fffffff)
	return fmt.Sprintf("%s/%d", topic, hash%shardCount)
}

// murmur2 is the 32-bit MurmurHash2, with Kafka's seed.
func murmur2(data []byte) uint32 {
	const factor = 0x5bd1e995
	state := 0x9747b28c ^ uint32(len(data))
	for ; len(data) >= 4; data = data[4:] {
		word := binary.LittleEndian.Uint32(data) * factor
		state = state*factor ^ (word^word>>24)*factor
	}
	if len(data) > 0 {
		var tail [4]byte
		copy(tail[:], data)
		state = (state ^ binary.LittleEndian.Uint32(tail[:])) * factor
	}
	state = (state ^ state>>13) * factor
	return state ^ state>>15
}
