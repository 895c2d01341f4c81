package roster

import "slices"

// State is a stage in a worker's life cycle.
type State string

// The states of a worker.
const (
	Joining State = "joining"
	Active  State = "active" // It is a member, and its lease permits work.
	Paused  State = "paused" // The lease was not renewed in time.
	Leaving State = "leaving"
	Stopped State = "stopped"
	Failed  State = "failed" // Run has returned an error.
)

// Status describes a worker for health checks.
type Status struct {
	Healthy   bool // The state is Active.
	Ready     bool // The worker has joined, and its work has not failed or has succeeded once.
	State     State
	LastError error // of a heartbeat or of the work; it is kept after recovery
}

// Status may be called from any goroutine.
func (w *Worker) Status() Status {
	status := Status{State: Joining}
	if state := w.endState.Load(); state != nil {
		status.State = *state
	} else if m := w.current.Load(); m != nil {
		status.State = m.state()
	}
	if err := w.lastError.Load(); err != nil {
		status.LastError = *err
	}
	status.Healthy = status.State == Active
	r := &w.readiness
	status.Ready = r.hasJoined.Load() && (!r.hasFailed.Load() || r.hasSucceeded.Load())
	return status
}

// Shards returns the sorted ids of the shards on which this process may work now.
func (w *Worker) Shards() []string {
	m := w.current.Load()
	if m == nil || m.state() != Active {
		return nil
	}
	m.Lock()
	defer m.Unlock()
	return slices.DeleteFunc(sortedKeys(m.shards), func(id string) bool {
		s := m.shards[id]
		return s.isFinished || s.OwnerEpoch != m.lastResponse.Shards[id].OwnerEpoch
	})
}

// Shard returns the shard if its work runs here under that epoch. If it is nil, reject the call.
func (w *Worker) Shard(id string, ownerEpoch int64) *Shard {
	m := w.current.Load()
	if m == nil {
		return nil
	}
	m.Lock()
	defer m.Unlock()
	if s := m.shards[id]; m.running[id] != nil && s.OwnerEpoch == ownerEpoch && s.isMine() {
		s.isRouted = true
		return s
	}
	return nil
}

func (m *member) state() State {
	m.Lock()
	defer m.Unlock()
	switch {
	case m.ctx.Err() != nil:
		return Leaving
	case m.ackedSeq == 0:
		return Joining
	case now() < m.stopAt:
		return Active
	}
	return Paused
}
