// Package roster works on shards that Roster assigns: every shard has exactly one owner.
package roster

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// ErrNameTaken is returned by Run, wrapped, when another worker has joined with the same Name.
var ErrNameTaken = errors.New("another worker has taken this worker's name")

// PinnedOnly is the Capacity of a worker that gets only pinned shards: the protocol's capacity 0.
const PinnedOnly = -1

// Worker keeps a process in a group. The fields after Work are optional.
type Worker struct {
	Client *Client
	Group  string
	Topics []string

	// Work runs in a goroutine for each shard that this process owns. It must return soon after
	// its context has ended. If it runs past the lease, THE PROCESS IS KILLED. If it
	// returns while the shard stays here, it is called again. Errors and panics are logged and
	// reported to the cluster.
	Work func(context.Context, *Shard) error

	Address  string        // the address that owner lookups return
	Session  time.Duration // the session timeout
	Capacity int           // how much load this worker takes, compared with the others; or PinnedOnly
	Name     string        // a static name that is stable across restarts
	Back     time.Duration // how long the shards wait for the name's next worker
	Release  time.Duration // how long the work may take to stop in an ordinary handover
	Start    string        // "earliest" or "latest": where the group starts in a new topic
	Rack     string        // as for a Kafka consumer
	Drain    time.Duration // how long work may continue after Run's context, while the shards move

	// Prepare loads a shard's state before it moves here. Its context ends when the move no longer
	// waits for it. An error is logged, and counts as ready. Discard follows if the shard is not
	// assigned after all. Neither overlaps with the shard's Work. A shard without a live owner is
	// assigned without Prepare.
	Prepare        func(context.Context, IncomingShard) error
	Discard        func(IncomingShard)
	PrepareTimeout time.Duration // how long a move waits for Prepare; a minute by default

	// These callbacks run one at a time and in order, concurrently with heartbeats and Work.
	// A panic in a callback is logged.
	OnAssigned   func(shards []string)
	OnRevoked    func(shards []string) // after their work has stopped
	OnLeaderLost func()                // once per outage, when a heartbeat reaches no leader

	// OnLeaseExpired replaces the kill, and gets the shards whose work has outlived the lease.
	// Another worker may then work on them AT THE SAME TIME, so all writes must be fenced.
	OnLeaseExpired func(shards []string)

	readiness    struct{ hasJoined, hasFailed, hasSucceeded atomic.Bool }
	current      atomic.Pointer[member]
	endState     atomic.Pointer[State]
	lastError    atomic.Pointer[error]
	maxTextBytes atomic.Pointer[int] // the cluster's limit, once it is known
	lastCallback chan struct{}       // closed when all callbacks so far have returned

	formerCluster string // the last cluster on which the group had offsets
}

// Run works until ctx ends, hands all shards over, and returns nil. It retries through outages.
// It fails if the cluster rejects the worker's settings, or with ErrNameTaken.
func (w *Worker) Run(ctx context.Context) (err error) {
	w.endState.Store(nil)
	state := Stopped
	for hasJoined := false; ctx.Err() == nil; hasJoined = true {
		if err = (&member{Worker: w, hasJoined: hasJoined}).runSession(ctx); err != nil {
			state = Failed
			w.setLastError(err)
			break
		}
		sleep(ctx.Done(), backoff)
	}
	w.endState.Store(&state)
	if w.lastCallback != nil {
		<-w.lastCallback
	}
	return err
}

func (w *Worker) setLastError(err error) { w.lastError.Store(&err) }

func sleep(done <-chan struct{}, longest time.Duration) {
	select {
	case <-done:
	case <-time.After(longest):
	}
}

func clamp(low, value, high time.Duration) time.Duration {
	return max(low, min(value, high))
}
