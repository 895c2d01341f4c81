package roster

// Each shard has the lease of the last response that covered it. Work may run for two thirds of a
// lease, and has the last third to stop.

import "time"

// lease is what one response grants. It is never extended: the next response grants another, and
// only the shards that it covers move to that one.
type lease struct {
	stopAt     time.Duration // when work is asked to stop
	end        time.Duration // when work that still runs is killed
	isReported bool          // OnLeaseExpired has been called.

	covered string              // a summary of the shards that it was granted for
	busy    map[string]struct{} // those that still have it, and on which work or a hold runs
}

// newLease counts from the sending of the heartbeat, since its response may have been delayed.
func newLease(sentAt, valid time.Duration) *lease {
	return &lease{stopAt: sentAt + valid*2/3, end: sentAt + valid, busy: map[string]struct{}{}}
}

func (l *lease) permitsWork() bool { return now() < l.stopAt }
func (l *lease) hasEnded() bool    { return now() >= l.end }

// shardsForLog names the shards for which the watchdog would kill. While holds come and go, or many
// shards stop, a message for each change would be too slow. Then it names all that are covered.
func (l *lease) shardsForLog() string {
	if l.permitsWork() || len(l.busy) > maxLoggedShards {
		return l.covered
	}
	return summarize(sortedKeys(l.busy))
}

// hasLease reports whether the last response covers the shard, and its lease still permits work.
func (s *ownedShard) hasLease() bool {
	return s.lease == s.member.lease && s.lease.permitsWork()
}

// covers reports whether the last response grants a lease for the shard under its owner epoch.
func (m *member) covers(s *ownedShard) bool {
	return m.isInAssignment(s) || m.lastResponse.Release[s.id] == s.ownerEpoch
}

// renewLease gives the shards that the last response covers a new lease. The others keep their old
// one, so that the watchdog still kills work that has outlived it.
func (m *member) renewLease(sentAt, valid time.Duration) {
	// The timer may be late. The new lease must not undo the pause that was due.
	if !m.lease.permitsWork() {
		m.pause()
	}
	m.hasContact = true
	m.stopGrace = min(valid/6, maxStopGrace)

	wasReported := m.lease.isReported
	m.lease = newLease(sentAt, valid)
	// A response that was delayed beyond its own lease continues the same expiry.
	m.lease.isReported = wasReported && m.lease.hasEnded()
	covered := append(sortedKeys(m.lastResponse.Shards), sortedKeys(m.lastResponse.Release)...)
	m.lease.covered = summarize(covered)
	for _, s := range m.shards {
		if m.covers(s) {
			m.markIdle(s)
			s.lease = m.lease
			if s.isBusy() {
				m.markBusy(s)
			}
		}
	}
	m.enforceLeases()
}

func (m *member) markBusy(s *ownedShard) {
	s.lease.busy[s.id] = struct{}{}
	m.busyLeases[s.lease] = struct{}{}
}

func (m *member) markIdle(s *ownedShard) {
	delete(s.lease.busy, s.id)
	if len(s.lease.busy) == 0 {
		delete(m.busyLeases, s.lease)
	}
}

// trackBusy must be called before work or a hold begins on the shard, and after it has ended.
func (m *member) trackBusy(s *ownedShard) {
	if s.isBusy() {
		m.markBusy(s)
	} else {
		m.markIdle(s)
	}
	m.updateWatchdog()
}

func (m *member) isBusy() bool { return len(m.busyLeases) > 0 }

// enforceLeases does what is due by now, and sets the timer for what is due next.
func (m *member) enforceLeases() {
	next := never
	if m.lease.permitsWork() {
		next = m.lease.stopAt
	} else {
		m.pause()
	}
	for l := range m.busyLeases {
		if l.hasEnded() {
			m.reportExpiry(l)
		} else {
			next = min(next, l.end)
		}
	}
	m.updateWatchdog()

	m.stopLeaseTimer()
	if next != never {
		m.leaseTimer = time.AfterFunc(next-now(), m.onLeaseTimer)
	}
}

func (m *member) onLeaseTimer() {
	m.Lock()
	defer m.Unlock()
	if m.leaseTimer != nil { // Otherwise it was stopped while this call waited for the lock.
		m.enforceLeases()
	}
}

func (m *member) stopLeaseTimer() {
	if m.leaseTimer != nil {
		m.leaseTimer.Stop()
		m.leaseTimer = nil
	}
}

func (m *member) pause() {
	// Both the timer and the next renewal may notice the same lapse.
	if m.hasContact {
		m.hasContact = false
		m.counters.contactLosses.Add(1)
	}
	m.requestStops()
	m.changed.Broadcast()
}

func (m *member) reportExpiry(l *lease) {
	if m.OnLeaseExpired == nil || l.isReported {
		return
	}
	l.isReported = true
	ids := sortedKeys(l.busy)
	go m.invoke(func() { m.OnLeaseExpired(ids) }) // It must not wait for other callbacks.
}

// updateWatchdog sends the end of the earliest lease under which anything runs.
func (m *member) updateWatchdog() {
	message := watchdogMessage{
		KillAt:     never,
		Nodes:      *m.client.nodes.Load(),
		Addresses:  m.client.addresses(),
		Token:      m.client.auth.tokens.latest(),
		FileSecret: m.client.auth.fileSecret.latest(),
	}
	if m.OnLeaseExpired == nil {
		for l := range m.busyLeases {
			if l.end < message.KillAt {
				message.KillAt = l.end
				message.Shards = l.shardsForLog()
			}
		}
	}
	m.watchdog.update(message)
}
