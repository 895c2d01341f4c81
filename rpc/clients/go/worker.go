package roster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// PinnedOnly is the Capacity of a worker that gets only pinned shards: the protocol's capacity 0.
const PinnedOnly = -1

// lingerTime is how long a worker with an Address outlasts its last release. Routers learn of the
// new owner a moment after the handover. Until then their calls must be rejected by a handler: one
// that arrives while the port closes is reset, and callers cannot know whether it had an effect.
const lingerTime = time.Second

// StartFrom says where a group starts in a topic that is new to it.
type StartFrom string

// The start positions.
const (
	StartEarliest StartFrom = "earliest" // at offset 0
	StartLatest   StartFrom = "latest"   // at the reported ends, or in a stream at that time
)

// WorkFunc works on one shard. It must return soon after its context has ended. If it runs past the
// lease, THE PROCESS IS KILLED. If it returns while the shard stays here, it is called again.
//
// Errors, panics and runtime.Goexit are logged and reported to the cluster. Once the work must
// stop, [ErrShardLost] and the context's own error are not.
type WorkFunc func(context.Context, Shard) error

// Worker keeps a process in a group. The fields after Topics are optional. Do not change or copy a
// worker once it runs. Its methods are safe for concurrent use.
type Worker struct {
	Client *Client
	Group  string
	Topics []string

	// Work runs in a goroutine for each shard that this process owns. A worker that only uses
	// [Worker.Hold] needs none.
	Work WorkFunc

	// Address is what owner lookups return. With an address, Run returns no earlier than a second
	// after it has released its last shard, so that routers stop calling before the port closes.
	Address string

	// Name identifies the worker across restarts.
	Name string

	// Rack is the worker's location, as for a Kafka consumer.
	Rack string

	// Labels say what the worker has, such as "gpu" or "region=eu". It gets only shards whose
	// requirements are among them. Rack adds the label "rack=".
	Labels []string

	// Capacity is how much load this worker takes, compared with the others, or [PinnedOnly].
	Capacity int

	// StartFrom is [StartEarliest] by default.
	StartFrom StartFrom

	// SessionTimeout is how long an unresponsive worker keeps its shards.
	SessionTimeout time.Duration

	// ReleaseTimeout is how long work and holds may take to stop in a handover. After that the lease
	// is not renewed. Without it, a shutdown waits for a minute, and other handovers without a limit.
	ReleaseTimeout time.Duration

	// RestartTimeout is how long the shards wait for the next worker with this Name.
	RestartTimeout time.Duration

	// DrainTimeout is how long work may continue after Run's context, while the shards move.
	DrainTimeout time.Duration

	// SyncShards keeps the shards of topics equal to lists. Every worker of a group may do so.
	SyncShards []ShardSync

	// Prepare loads a shard's state before it moves here. Its context ends when the move no longer
	// waits for it. After an error it is called again, until PrepareTimeout. It never overlaps with
	// the shard's Work or holds. A shard that has waited five seconds for it counts as failing, so
	// that it can move. A shard without a live owner is assigned without Prepare.
	//
	// In a group with standbys, it also loads copies of other workers' shards, and replaces them
	// with newer ones.
	Prepare func(context.Context, IncomingShard) error

	// Discard follows the last Prepare if the work does not get its result.
	Discard func(IncomingShard)

	// PrepareTimeout is how long a move waits for Prepare. The default is a minute.
	PrepareTimeout time.Duration

	// These callbacks run one at a time and in order, concurrently with heartbeats and Work.
	// A panic in a callback is logged.
	OnAssigned   func(shardIDs []string)
	OnRevoked    func(shardIDs []string) // after their work and holds have ended
	OnLeaderLost func()                  // once per outage, when a heartbeat reaches no leader

	// Unload gets a shard that this worker has lost for good, after its work and holds have ended.
	// A pause does not call it, so drop the shard's state here. It runs like the callbacks above,
	// and may overlap with the work under a later owner epoch.
	Unload func(shardID string, ownerEpoch int64)

	// OnLeaseExpired replaces the kill, and gets the shards whose work or holds have outlived their
	// lease. Another worker may then work on them AT THE SAME TIME, so all writes must be fenced.
	OnLeaseExpired func(shardIDs []string)

	firstSyncs   atomic.Int32 // how many syncs are in their first round
	isRunning    atomic.Bool
	readiness    readiness
	counters     counters
	current      atomic.Pointer[member]
	endState     atomic.Pointer[State] // set once the last membership has ended
	lastError    atomic.Pointer[error]
	textMaxBytes atomic.Pointer[int] // the cluster's limit, once it is known
	lastCallback chan struct{}       // closed when all callbacks so far have returned

	slowCallInterval time.Duration // Only tests set it.
	lingerUntil      time.Duration // lingerTime after the last release
	formerCluster    string        // the last cluster on which the group had offsets
}

// Run works until ctx ends, hands all shards over, and returns nil. It retries through outages.
// It fails if the worker's settings or first credentials are rejected, or with [ErrNameTaken].
//
// In a program with an HTTP server, call [ListenAndServe] instead.
func (w *Worker) Run(ctx context.Context) error {
	if !w.isRunning.CompareAndSwap(false, true) {
		return errors.New("roster: the worker is already running")
	}
	defer w.isRunning.Store(false)
	w.endState.Store(nil)

	err := w.validate()
	if err == nil {
		defer w.Client.logQueue.flush()
		stopSyncs := w.startSyncs(ctx)
		defer stopSyncs()
		err = w.runSessions(ctx)
	}

	state := StateStopped
	if err != nil {
		state = StateFailed
		w.setLastError(err)
	}
	w.endState.Store(&state)
	if w.lastCallback != nil {
		<-w.lastCallback
	}
	return err
}

func (w *Worker) lingerLeft() time.Duration {
	if w.Address == "" {
		return 0
	}
	return max(0, w.lingerUntil-now())
}

// validate checks what the cluster cannot, and the labels.
func (w *Worker) validate() error {
	switch {
	case w.Client == nil:
		return errors.New("roster: Worker.Client is required")
	case w.Group == "":
		return errors.New("roster: Worker.Group is required")
	}
	for _, config := range w.SyncShards {
		if config.Topic == "" || config.List == nil {
			return errors.New("roster: ShardSync.Topic and ShardSync.List are required")
		}
		if config.Interval < 0 {
			return errors.New("roster: ShardSync.Interval must not be negative")
		}
	}
	return validateLabels(w.Labels)
}

func (w *Worker) startSyncs(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	w.firstSyncs.Store(int32(len(w.SyncShards)))
	for _, config := range w.SyncShards {
		running.Go(func() { w.syncRepeatedly(ctx, config) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// runSessions joins as a new member whenever the cluster has removed the last one.
func (w *Worker) runSessions(ctx context.Context) error {
	client := w.Client.fork()
	defer client.Close()
	hasJoined := false
	for ctx.Err() == nil {
		if err := newMember(ctx, w, client, hasJoined).runSession(ctx); err != nil {
			return err
		}
		hasJoined = true
		sleep(ctx.Done(), backoff)
	}
	leaving := StateLeaving
	w.endState.Store(&leaving)
	time.Sleep(w.lingerLeft())
	return nil
}

func (w *Worker) setLastError(err error) { w.lastError.Store(&err) }
