package roster

import (
	"slices"
	"sync/atomic"
)

// State is a stage in a worker's life cycle.
type State string

// The states of a worker.
const (
	StateJoining State = "joining"
	StateActive  State = "active" // It is a member, and its lease permits work.
	StatePaused  State = "paused" // The lease was not renewed in time.
	StateLeaving State = "leaving"
	StateStopped State = "stopped"
	StateFailed  State = "failed" // Run has returned an error.
)

// Status describes a worker for health checks. It has the values of [Worker.Metrics].
type Status struct {
	Healthy   bool // The state is StateActive.
	Ready     bool // The worker has joined and not failed, and its work has not only ever failed.
	State     State
	LastError error // of a heartbeat, a sync or the work; it is kept after recovery

	LeaseValid        bool // The lease permits work.
	ShardCount        int  // that the worker owns, including those that it is releasing
	FailingShardCount int  // whose work has failed, and has not recovered since
	StalledShardCount int  // whose work has not called its shard for the group's threshold

	// These count since the worker was created, across memberships.
	StartCount          int64 // calls of Work
	FailureCount        int64 // of Work, including rejected finishes
	HeartbeatCount      int64 // that the cluster has accepted
	RequestFailureCount int64 // heartbeats without a successful response
	ContactLossCount    int64 // times that the lease was not renewed in time
}

type counters struct {
	starts, failures, heartbeats, requestFailures, contactLosses atomic.Int64
}

// readiness outlasts shards and sessions, so that a broken release stays unready when its shards
// have moved away.
type readiness struct {
	hasJoined, hasFailed, hasSucceeded atomic.Bool
}

const onlyFailed = "the worker is not ready, because its work has only ever failed. It becomes " +
	"ready when work on a shard succeeds. If it has no shard left, fix the cause and restart it"

func (r *readiness) hasOnlyFailed() bool { return r.hasFailed.Load() && !r.hasSucceeded.Load() }
func (r *readiness) isReady() bool       { return r.hasJoined.Load() && !r.hasOnlyFailed() }

// noteFailure records that work has failed by itself.
func (m *member) noteFailure() {
	hadFailed := m.readiness.hasFailed.Swap(true)
	if !hadFailed && m.readiness.hasOnlyFailed() {
		m.log.Warn(onlyFailed)
	}
}

// Status returns the worker's current status. See also [Worker.HealthHandler].
func (w *Worker) Status() Status {
	status := Status{
		State:               StateJoining,
		StartCount:          w.counters.starts.Load(),
		FailureCount:        w.counters.failures.Load(),
		HeartbeatCount:      w.counters.heartbeats.Load(),
		RequestFailureCount: w.counters.requestFailures.Load(),
		ContactLossCount:    w.counters.contactLosses.Load(),
	}
	if state := w.endState.Load(); state != nil {
		status.State = *state
	} else if m := w.current.Load(); m != nil {
		m.describe(&status)
	}
	if err := w.lastError.Load(); err != nil {
		status.LastError = *err
	}
	status.Healthy = status.State == StateActive
	status.Ready = w.readiness.isReady() && status.State != StateFailed
	return status
}

// Shards returns the sorted ids of the shards on which this process may work now. It only checks:
// a shard can move right afterwards. To act on one, use [Worker.Hold].
func (w *Worker) Shards() []string {
	m := w.current.Load()
	if m == nil {
		return nil
	}
	m.Lock()
	defer m.Unlock()
	if m.state() != StateActive {
		return nil
	}
	return slices.DeleteFunc(sortedKeys(m.shards), func(id string) bool {
		s := m.shards[id]
		return s.isFinished || !m.isAssigned(s)
	})
}

// describe fills in the fields that belong to one membership.
func (m *member) describe(status *Status) {
	m.Lock()
	defer m.Unlock()
	status.State = m.state()
	status.LeaseValid = m.lease.permitsWork()
	status.ShardCount = len(m.shards)
	status.StalledShardCount = len(m.stalledWork()) + len(m.longWaits())
	for _, s := range m.shards {
		if s.failures.isFailing() {
			status.FailingShardCount++
		}
	}
}

func (m *member) state() State {
	switch {
	case m.isLeaving():
		return StateLeaving
	case m.ackedSeq == 0:
		return StateJoining
	case m.lease.permitsWork():
		return StateActive
	}
	return StatePaused
}
