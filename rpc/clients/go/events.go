package roster

// What a member tells the application: logs and callbacks.

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
)

const (
	maxStopGrace    = 5 * time.Second
	maxLoggedShards = 10

	defaultSlowCallInterval = time.Minute
)

// notify runs the callback after all earlier ones, without delaying heartbeats.
func (m *member) notify(name string, callback func()) {
	previous := m.lastCallback
	done := make(chan struct{})
	m.lastCallback = done
	go func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		stopWatching := m.watchCall("the callback " + name)
		defer stopWatching()
		m.invoke(callback)
	}()
}

// watchCall warns at intervals of a sync or a callback that does not return.
func (w *Worker) watchCall(subject string) (stopWatching func()) {
	began := time.Now()
	ticker := time.NewTicker(cmp.Or(w.slowCallInterval, defaultSlowCallInterval))
	ended := make(chan struct{})
	go func() {
		defer ticker.Stop()
		for {
			select {
			case <-ended:
				return
			case <-ticker.C:
			}
			waited := time.Since(began).Round(time.Second)
			err := fmt.Errorf("roster: %s has not returned for %v", subject, waited)
			w.setLastError(err)
			w.Client.log.Warn("a call is overdue, and later ones wait for it",
				"group", w.Group, "error", err)
		}
	}()
	return func() { close(ended) }
}

func (m *member) invoke(callback func()) {
	err := isolate(func() error {
		callback()
		return nil
	})
	if err != nil {
		m.workLog.Error("a callback failed", "error", err)
	}
}

func (m *member) announce(event, callbackName string, ids []string, callback func([]string)) {
	if len(ids) == 0 {
		return
	}
	slices.Sort(ids)
	m.log.Info(event, "shards", summarize(ids))
	if callback != nil {
		m.notify(callbackName, func() { callback(ids) })
	}
}

func (m *member) announceFailure(log *slog.Logger, id string, err error) {
	m.counters.failures.Add(1)
	m.setLastError(err)
	log.Error("the work failed", "shard", id, "error", err)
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
		m.notify("OnLeaderLost", m.OnLeaderLost)
	}
}

// watchStop logs the problem once if the work or hold is slow to end after it was told to stop.
// Call stopWatching when it has ended. Neither needs the lock.
func (m *member) watchStop(h *handle, problem string, details func() []any) (stopWatching func()) {
	ended := make(chan struct{})
	unregister := context.AfterFunc(h.ctx, func() {
		m.warnIfOverdue(h.ownedShard, ended, problem, details)
	})
	return func() {
		unregister()
		close(ended)
	}
}

func (m *member) warnIfOverdue(s *ownedShard, ended <-chan struct{}, problem string,
	details func() []any) {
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
		m.Lock()
		consequence := m.consequenceOfDelay(s)
		m.Unlock()
		m.log.With("shard", s.id, "waited", grace).Warn(problem+"; "+consequence, details()...)
	}
	<-ended
}

func (m *member) consequenceOfDelay(s *ownedShard) string {
	switch {
	case !s.hasLease() && m.OnLeaseExpired == nil:
		return "the process will be killed if it outlasts the lease"
	case !s.hasLease():
		return "another worker may get the shard when the lease expires"
	case s.isFinished || !m.isAssigned(s):
		return "the handover waits for it"
	}
	return "it was told to stop while the lease was not renewed"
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
