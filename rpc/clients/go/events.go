package roster

// What a member tells the application: logs and callbacks.

import (
	"fmt"
	"runtime/pprof"
	"slices"
	"strings"
	"time"
)

const maxStopGrace = 5 * time.Second
const maxLoggedShards = 10
const groupLabel, shardLabel = "roster_group", "roster_shard" // pprof labels of a shard's goroutines

// notify runs the callback after all earlier ones, without delaying heartbeats.
func (m *member) notify(callback func()) {
	previous, done := m.lastCallback, make(chan struct{})
	m.lastCallback = done
	go func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		m.invoke(callback)
	}()
}

func (m *member) invoke(callback func()) {
	if err := catchPanic(func() error { callback(); return nil }); err != nil {
		m.log.Error("a callback failed", "error", err)
	}
}

func (m *member) announce(event string, ids []string, callback func([]string)) {
	if len(ids) == 0 {
		return
	}
	slices.Sort(ids)
	m.log.Info(event, "shards", summarize(ids))
	if callback != nil {
		m.notify(func() { callback(ids) })
	}
}

func (m *member) loseLeader(err error) {
	m.setLastError(err)
	if !m.hasLeader {
		return
	}
	m.hasLeader = false
	m.log.Warn("lost the leader", "error", err)
	if m.OnLeaderLost != nil {
		m.notify(m.OnLeaderLost)
	}
}

// warnIfOverdue runs without the lock, from when work is asked to stop until it has ended.
func (m *member) warnIfOverdue(id string, ended <-chan struct{}) {
	m.Lock()
	grace := m.stopGrace
	m.Unlock()
	select {
	case <-ended:
		return
	case <-time.After(grace):
	}
	defer m.overdue.Add(-1)
	if m.overdue.Add(1) <= maxLoggedShards {
		m.log.Warn("the work has not stopped, and must do so before the lease expires",
			"shard", id, "waited", grace, "stack", strings.Join(m.stacksByShard()[id], "\n"))
	}
	<-ended
}

func (m *member) stacksByShard() map[string][]string {
	var profile strings.Builder
	pprof.Lookup("goroutine").WriteTo(&profile, 1)
	group, stacks := fmt.Sprintf("%q:%q", groupLabel, m.Group), map[string][]string{}
	for _, stack := range strings.Split(profile.String(), "\n\n") {
		if _, rest, ok := strings.Cut(stack, shardLabel+`":"`); ok && strings.Contains(stack, group) {
			id, _, _ := strings.Cut(rest, `"`)
			stacks[id] = append(stacks[id], stack)
		}
	}
	return stacks
}

func (m *member) expireLease() {
	if m.OnLeaseExpired != nil && len(m.running) > 0 {
		ids := sortedKeys(m.running)
		go m.invoke(func() { m.OnLeaseExpired(ids) }) // It must not wait for other callbacks.
	}
}

func summarize(ids []string) string {
	if rest := len(ids) - maxLoggedShards; rest > 0 {
		return fmt.Sprintf("%s and %d more", summarize(ids[:maxLoggedShards]), rest)
	}
	return strings.Join(ids, ", ")
}

func sortedKeys[T any](items map[string]T) []string {
	keys := make([]string, 0, len(items))
	for key := range items {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
