package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

const rebalancedTopic = "rebalanced"

// A group has one partition for each member.
type group []*member

// settle rejoins until the member has its assignment in a generation with all members.
func (g group) settle(ctx context.Context, m *member) error {
	for {
		err := m.join(ctx)
		isComplete := err == nil && m.groupSize == len(g)
		hasFailed := err != nil && !errors.Is(err, rebalanceInProgress)
		if isComplete || hasFailed {
			return err
		}
	}
}

// rebalance lets all members rejoin at once. Real ones would first have to learn of the rebalance
// from a heartbeat, whose interval would hide the coordinator's time.
func (g group) rebalance(ctx context.Context) error {
	previous := g[0].generation
	var done sync.WaitGroup
	for _, m := range g {
		done.Go(func() { check(g.settle(ctx, m)) })
	}
	done.Wait()

	isOwned := make([]bool, len(g))
	for _, m := range g {
		isCurrent := m.generation > previous && m.generation == g[0].generation
		if !isCurrent || len(m.assigned) != 1 || isOwned[m.assigned[0]] {
			return fmt.Errorf("after generation %d, member %s has partitions %v in generation %d",
				previous, m.id, m.assigned, m.generation)
		}
		isOwned[m.assigned[0]] = true
	}
	return nil
}

func (g group) delete(ctx context.Context) error {
	var ids []string
	for _, m := range g {
		ids = append(ids, m.id)
	}
	return g[0].deleteGroup(ctx, ids...)
}

// rebalanceLoad puts all clients into one group. Each request is a whole rebalance.
func rebalanceLoad() load {
	g := make(group, *count)
	for i := range g {
		g[i] = &member{group: *prefix, topic: rebalancedTopic, partitions: len(g)}
	}
	setUp(g, (*member).register)
	setUp([]group{g}, group.rebalance)
	return load{[]request{g.rebalance}, func() { setUp([]group{g}, group.delete) }}
}
