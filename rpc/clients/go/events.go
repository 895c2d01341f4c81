package roster

// What a member tells the application: logs and callbacks.

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	maxStopGrace    = 5 * time.Second
	maxLoggedShards = 10
)

// notify runs the callback after all earlier ones, without delaying heartbeats.
func (m *member) notify(callback func()) {
	previous := m.lastCallback
	done := make(chan struct{})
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
	err := catchPanic(func() error {
		callback()
		return nil
	})
	if err != nil {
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

func (m *member) announceFailure(id string, err error) {
	m.counters.failures.Add(1)
	m.setLastError(err)
	m.log.Error("the work failed", "shard", id, "error", err)
}

func (m *member) reachLeader() {
	if m.ackedSeq == 0 {
		m.readiness.hasJoined.Store(true)
		m.log.Info("joined")
	} else if !m.hasLeader {
		m.log.Info("reached a leader again")
	}
	m.hasLeader = true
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
