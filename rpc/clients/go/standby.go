package roster

// The rule "standby": decides when to load each listed shard, and reports which are ready.

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	maxLoads          = 8 // A standby's load starts only while fewer run, warm-ups included.
	maxLoadBackoff    = time.Minute
	maxLoadDoublings  = 6
	loadErrorInterval = 10 * time.Second
)

// standby is guarded by the member's lock.
type standby struct {
	version    int64
	refresh    time.Duration   // 0: never
	listed     map[string]bool // the readiness that was last sent for each shard
	unacked    map[string]bool // the part of that which no response has confirmed
	fetchCount int             // of the last heartbeat
	fetchAt    time.Duration
	quietUntil time.Duration
}

func (m *member) reportStandby(body *heartbeatRequest) {
	s := &m.standby
	if s.version == 0 {
		return
	}
	for id, wasReady := range s.listed {
		w := m.warmups[id]
		isReady := w != nil && w.isUsable() && w.failures == 0
		if isReady != wasReady {
			s.listed[id], s.unacked[id] = isReady, isReady
		}
	}
	body.StandbyVersion = s.version
	body.StandbyReady = maps.Clone(s.unacked) // An abandoned request may still read it.
	body.StandbyFetch = m.nextLoads()
	s.fetchCount = len(body.StandbyFetch)
}

// receiveStandby takes the response to the heartbeat of the last reportStandby.
func (m *member) receiveStandby() {
	s, response := &m.standby, &m.lastResponse
	s.unacked = map[string]bool{}
	if len(response.StandbyPositions) < s.fetchCount {
		// A fetch ends the long poll, so one that is repeated in vain would be a busy loop.
		s.fetchAt = now() + backoff
	}
	list := response.Standby
	if list == nil {
		return
	}
	s.version = list.Version
	s.refresh = time.Duration(list.RefreshMs) * time.Millisecond
	if list.Shards != nil {
		s.listed = map[string]bool{}
		for _, id := range list.Shards {
			s.listed[id] = false
		}
	}
	maps.Copy(s.unacked, s.listed)
	// A long poll with the whole list could be abandoned, and then arrive after a change.
	m.wakeup()
}

func (m *member) startStandbyLoads() {
	for id, entry := range m.lastResponse.StandbyPositions {
		_, isListed := m.standby.listed[id]
		if isListed && m.loadDueAt(id) <= now() {
			m.startLoad(newIncomingShard(id, entry), false)
		}
	}
}

// nextLoads prefers the longest due, so that refreshes cannot starve first loads.
func (m *member) nextLoads() []string {
	at := now()
	room := maxLoads
	for _, w := range m.warmups {
		// A load that has outlasted the timeout may hang, and must not block the others.
		if w.phase == loading && at < w.changedAt+m.prepareTimeout() {
			room--
		}
	}
	if room <= 0 || at < m.standby.fetchAt {
		return nil
	}
	var due []string
	for id := range m.standby.listed {
		if m.loadDueAt(id) <= at {
			due = append(due, id)
		}
	}
	slices.SortFunc(due, func(a, b string) int { return cmp.Compare(m.loadDueAt(a), m.loadDueAt(b)) })
	return due[:min(room, len(due))]
}

func (m *member) loadDueAt(id string) time.Duration {
	_, isAnnounced := m.lastResponse.Prepare[id]
	w := m.warmups[id]
	switch {
	case isAnnounced || m.shards[id] != nil || m.isLeaving():
		return never
	case w == nil:
		return 0
	case w.phase != idle:
		return never
	case w.failures > 0 || !w.isLoaded:
		return w.retryAt(maxLoadBackoff)
	case m.standby.refresh == 0:
		return never
	}
	return w.changedAt + time.Duration(float64(m.standby.refresh)*w.spread)
}

// mayLogStandbyFailure takes the lock. Thousands of loads may keep failing for one reason.
func (m *member) mayLogStandbyFailure() bool {
	m.Lock()
	defer m.Unlock()
	if now() < m.standby.quietUntil {
		return false
	}
	m.standby.quietUntil = now() + loadErrorInterval
	return true
}
