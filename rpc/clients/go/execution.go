package roster

// Starts and stops the work on shards, according to the last response.

import (
	"context"
	"runtime/pprof"
)

func (m *member) isAssigned(s *ownedShard) bool {
	return m.lastResponse.Shards[s.id].OwnerEpoch == s.ownerEpoch
}

func (m *member) stopLostShards() {
	var revoked []string
	for id, s := range m.shards {
		if m.isAssigned(s) {
			continue
		}
		// The work may have ended while this heartbeat was in flight.
		hasUnsentFinish := s.isFinished && s.finishSeq != m.sentSeq
		if stop := m.running[id]; stop != nil {
			stop()
		} else if !s.isUnacked() && !hasUnsentFinish {
			delete(m.shards, id)
			revoked = append(revoked, id)
		}
	}
	m.noteReleased(revoked)
}

func (m *member) noteReleased(ids []string) {
	if len(ids) > 0 {
		m.lingerUntil = now() + lingerTime
	}
	m.announce("revoked", ids, m.OnRevoked)
}

func (m *member) startIdleShards() {
	var assigned []string
	for id, start := range m.lastResponse.Shards {
		if m.shards[id] == nil {
			m.shards[id] = newOwnedShard(m, id, start)
			assigned = append(assigned, id)
		}
		m.startIfIdle(m.shards[id])
	}
	m.announce("assigned", assigned, m.OnAssigned)
}

func (m *member) startIfIdle(s *ownedShard) {
	isIdle := m.running[s.id] == nil && !s.isFinished && now() >= s.restartAt
	isOwned := m.isAssigned(s) && m.leasePermitsWork()
	if !isIdle || !isOwned {
		return
	}
	if !m.claimWarmup(s.id) {
		return
	}
	s.ctx, m.running[s.id] = context.WithCancel(m.ctx)
	s.failures.started(s.saved.Offset)
	s.activity = activity{}
	go m.run(s) // It waits for the lock, so the watchdog is told first.
}

func (m *member) run(s *ownedShard) {
	var err error
	ended := make(chan struct{})
	defer func() { // The work may call runtime.Goexit.
		close(ended)
		m.onWorkDone(s, err)
	}()
	context.AfterFunc(s.ctx, func() { m.warnIfOverdue(s.id, ended) })

	m.Lock()
	isMine := s.isMine()
	m.Unlock()
	if !isMine {
		return
	}
	m.counters.starts.Add(1)
	pprof.Do(s.ctx, pprof.Labels(groupLabel, m.Group, shardLabel, s.id), func(ctx context.Context) {
		err = catchPanic(func() error { return m.Work(ctx, s) })
	})
}

func (m *member) onWorkDone(s *ownedShard, err error) {
	failure := err
	if isInterruption(s.ctx, err) {
		failure = nil
	}
	if failure != nil {
		m.announceFailure(s.id, failure)
	} else if err != nil && s.IsMine() {
		// It may use a Shard of an earlier epoch, and would otherwise restart in silence for ever.
		m.log.Warn("the work reports a lost shard, but still owns its own", "shard", s.id, "error", err)
	}

	m.Lock()
	defer m.Unlock()
	if s.failures.hasRecovered() {
		m.readiness.hasSucceeded.Store(true)
	}
	delay := s.failures.ended(failure)

	// Work that was told to stop says nothing about readiness, and resumes without a back-off.
	wasStopped := !s.isMine() && !s.isFinished
	if !wasStopped {
		s.restartAt = now() + delay
		if err == nil {
			m.readiness.hasSucceeded.Store(true)
		} else if failure != nil {
			m.readiness.hasFailed.Store(true)
		}
	}
	if !s.isMine() || failure != nil {
		m.wakeup() // There is a release or a failure to report.
	}

	cancel := m.running[s.id]
	cancel()
	delete(m.running, s.id)
	// The watchdog must learn when the last work ends. A message for each of many shards is too slow.
	if len(m.running) <= maxLoggedShards {
		m.updateWatchdog()
	}
	m.changed.Broadcast()
}
