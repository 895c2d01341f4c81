package roster

// Work may run for two thirds of a lease, and has the last third to stop.

import "time"

// renewLease counts from the sending of the heartbeat, since its response may have been delayed.
func (m *member) renewLease(sentAt, valid time.Duration) {
	// The timer may be late. Work that has seen the pause in IsMine must remain stopped.
	if !m.leasePermitsWork() {
		m.pause()
	}
	m.hasContact = true
	m.stopAt = sentAt + valid*2/3
	m.leaseEnd = sentAt + valid
	m.stopGrace = min(valid/6, maxStopGrace)
	m.stopTimers()
	m.timers = []*time.Timer{
		time.AfterFunc(m.stopAt-now(), m.unlessRenewed(m.pause)),
		time.AfterFunc(m.leaseEnd-now(), m.unlessRenewed(m.expireLease)),
	}
}

func (m *member) leasePermitsWork() bool { return now() < m.stopAt }

// unlessRenewed wraps a timer's action, which a new lease may overtake while it waits for the lock.
func (m *member) unlessRenewed(action func()) func() {
	leaseEnd := m.leaseEnd
	return func() {
		m.Lock()
		defer m.Unlock()
		if m.leaseEnd == leaseEnd {
			action()
		}
	}
}

func (m *member) stopTimers() {
	for _, timer := range m.timers {
		timer.Stop()
	}
}

func (m *member) pause() {
	// Both the timer and the next renewal may notice the same lapse.
	if m.hasContact {
		m.hasContact = false
		m.counters.contactLosses.Add(1)
	}
	for _, stop := range m.running {
		stop()
	}
	m.changed.Broadcast()
}

func (m *member) expireLease() {
	if m.OnLeaseExpired != nil && len(m.running) > 0 {
		ids := sortedKeys(m.running)
		go m.invoke(func() { m.OnLeaseExpired(ids) }) // It must not wait for other callbacks.
	}
}

func (m *member) updateWatchdog() {
	killAt := m.leaseEnd
	if len(m.running) == 0 || m.OnLeaseExpired != nil {
		killAt = never
	}
	m.watchdog.update(watchdogMessage{
		KillAt: killAt,
		Nodes:  *m.Client.nodes.Load(),
		Shards: summarize(sortedKeys(m.running)),
		Token:  m.Client.tokens.latest(),
	})
}
