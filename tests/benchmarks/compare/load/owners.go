package main

import (
	"context"
	"fmt"
	"slices"
)

// An owner holds the lease on some shards in one system.
type owner interface {
	// save stores the offset for each shard. The server checks that the client still owns it.
	save(ctx context.Context, offset int64) error
	// read returns the offsets that the server has stored.
	read(ctx context.Context) ([]int64, error)
}

// A renewer is an owner that can renew its lease without saving anything.
type renewer interface {
	renew(ctx context.Context) error
}

// A leaver is an owner whose remains would disturb a later sample.
type leaver interface {
	leave(ctx context.Context) error
}

var protocols = map[string]func(ctx context.Context, name string) (owner, error){
	"kafka": newConsumer, "floor": newFloorClient, "worker": newWorker, "poller": newPoller,
	"etcd": newEtcdOwner, "redis": newRedisOwner, "postgresql": newPostgresOwner,
}

type client struct {
	owner
	name   string
	offset int64 // the last acknowledged one
}

func shardNames(prefix string) []string {
	names := make([]string, *shards)
	for i := range names {
		names[i] = fmt.Sprintf("%s/shard-%d", prefix, i)
	}
	return names
}

// open acquires the shards, and continues after the offsets of an earlier run with this name.
func (c *client) open(ctx context.Context) (err error) {
	if c.owner, err = protocols[*protocol](ctx, c.name); err != nil {
		return err
	}
	offsets, err := c.read(ctx)
	if err != nil {
		return err
	}
	if len(offsets) > 0 && offsets[0] > 0 {
		c.offset = offsets[0]
	}
	return c.advance(ctx)
}

func (c *client) advance(ctx context.Context) error {
	err := c.save(ctx, c.offset+1)
	if err == nil {
		c.offset++
	}
	return err
}

func (c *client) renew(ctx context.Context) error { return c.owner.(renewer).renew(ctx) }

// verify reads the offsets, which must be the acknowledged ones.
func (c *client) verify(ctx context.Context) error {
	offsets, err := c.read(ctx)
	if err != nil {
		return err
	}
	isWrong := func(offset int64) bool { return offset != c.offset }
	if len(offsets) != *shards || slices.ContainsFunc(offsets, isWrong) {
		return fmt.Errorf("offset %d was acknowledged, but %v is stored", c.offset, offsets)
	}
	return nil
}

func (c *client) finish(ctx context.Context) error {
	if *protocol == "floor" {
		return nil
	}
	if err := c.verify(ctx); err != nil {
		return err
	}
	if owner, ok := c.owner.(leaver); ok {
		return owner.leave(ctx)
	}
	return nil
}

func openClients() []*client {
	clients := make([]*client, *count)
	for i := range clients {
		clients[i] = &client{name: fmt.Sprintf("%s-%d", *prefix, i)}
	}
	setUp(clients, (*client).open)
	return clients
}

// ownersLoad lets each client repeat the step on its own shards.
func ownersLoad(step func(c *client, ctx context.Context) error) load {
	clients := openClients()
	requests := make([]request, len(clients))
	for i, c := range clients {
		requests[i] = func(ctx context.Context) error { return step(c, ctx) }
	}
	return load{requests, func() { setUp(clients, (*client).finish) }}
}
