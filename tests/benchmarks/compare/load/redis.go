package main

import (
	"context"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// The script makes three calls for any number of shards. KEYS are the client's lease and the hashes
// of owners and offsets. ARGV has the new TTL or 0, then pairs of shard and offset.
var saveScript = redis.NewScript(`
local alive
if ARGV[1] == '0' then alive = redis.call('EXISTS', KEYS[1])
else alive = redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
if alive == 0 then return redis.error_reply('the lease has expired') end
local shards = {}
for i = 2, #ARGV, 2 do shards[i / 2] = ARGV[i] end
local owners = redis.call('HMGET', KEYS[2], unpack(shards))
for i = 1, #shards do
  if owners[i] ~= KEYS[1] then return redis.error_reply('not the owner') end
end
return redis.call('HSET', KEYS[3], unpack(ARGV, 2))`)

// A redisOwner has one expiring key as its lease. A save is one EVALSHA.
type redisOwner struct {
	client *redis.Client
	keys   []string
	shards []string
}

func newRedisOwner(ctx context.Context, name string) (owner, error) {
	options := redis.Options{Addr: servers()[0], PoolSize: 1, MaxRetries: -1, ReadTimeout: -1}
	o := &redisOwner{client: redis.NewClient(&options),
		keys: []string{name, "owners", "offsets"}, shards: shardNames(name)}
	_, err := o.client.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
		pipe.Set(ctx, name, "", *session)
		for _, shard := range o.shards {
			pipe.HSet(ctx, "owners", shard, name)
			pipe.HSetNX(ctx, "offsets", shard, 0)
		}
		return nil
	})
	return o, err
}

func (o *redisOwner) save(ctx context.Context, offset int64) error {
	arguments := []any{0}
	if *renews {
		arguments[0] = session.Milliseconds()
	}
	for _, shard := range o.shards {
		arguments = append(arguments, shard, offset)
	}
	return saveScript.Run(ctx, o.client, o.keys, arguments...).Err()
}

func (o *redisOwner) read(ctx context.Context) (offsets []int64, err error) {
	values, err := o.client.HMGet(ctx, "offsets", o.shards...).Result()
	for _, value := range values {
		text, _ := value.(string)
		offset, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, offset)
	}
	return offsets, err
}
