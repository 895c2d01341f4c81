package rostertest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"roster"
	"roster/internal/offsets"
)

// FakeShardConfig configures a [FakeShard]. All fields are optional.
type FakeShardConfig struct {
	ID         string          // "test/0" by default
	OwnerEpoch int64           // 1 by default
	Position   roster.Position // what the previous owner has committed

	// These end a work loop: the shard is revoked by that call of Save or Sleep, counted from 1.
	RevokeAfterSaves  int
	RevokeAfterSleeps int
}

// Recording is what the work has done with a [FakeShard].
type Recording struct {
	Saves    []roster.Position
	Flushed  roster.Position // as of the last successful Flush, or the start
	Sleeps   []time.Duration
	Finished bool
	Load     float64
	Lag      int64
	TimeLag  time.Duration
}

// FakeShard is a [roster.Shard] that needs no server, and does not really sleep. Create it with
// [NewFakeShard]. It is safe for concurrent use.
type FakeShard struct {
	config      FakeShardConfig
	topic, name string
	ctx         context.Context
	cancel      context.CancelFunc

	mu        sync.Mutex
	saved     roster.Position
	isLost    bool
	recording Recording
	holds     []context.CancelFunc
}

var _ roster.Shard = (*FakeShard)(nil)

// NewFakeShard returns a shard that is owned until it is revoked.
func NewFakeShard(config FakeShardConfig) *FakeShard {
	if config.ID == "" {
		config.ID = "test/0"
	}
	if config.OwnerEpoch == 0 {
		config.OwnerEpoch = 1
	}
	s := &FakeShard{config: config, saved: config.Position}
	s.recording.Flushed = config.Position
	s.topic, s.name, _ = strings.Cut(config.ID, "/")
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Context returns the context to pass to the work. It ends when the shard is revoked or lost.
func (s *FakeShard) Context() context.Context { return s.ctx }

// Revoke begins an orderly handover: the work must stop, but Flush still succeeds.
func (s *FakeShard) Revoke() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revoke()
}

func (s *FakeShard) revoke() {
	s.cancel()
	for _, stop := range s.holds {
		stop()
	}
}

// Lose ends the lease: the work must stop, and Flush fails with [roster.ErrShardLost].
func (s *FakeShard) Lose() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isLost = true
	s.revoke()
}

// Recording returns a copy of what has been recorded so far.
func (s *FakeShard) Recording() Recording {
	s.mu.Lock()
	defer s.mu.Unlock()
	recording := s.recording
	recording.Saves = slices.Clone(recording.Saves)
	recording.Sleeps = slices.Clone(recording.Sleeps)
	return recording
}

// ID returns "topic/name".
func (s *FakeShard) ID() string { return s.config.ID }

// Topic returns the first part of the id.
func (s *FakeShard) Topic() string { return s.topic }

// Name returns the second part of the id.
func (s *FakeShard) Name() string { return s.name }

// OwnerEpoch returns the configured epoch.
func (s *FakeShard) OwnerEpoch() int64 { return s.config.OwnerEpoch }

// IsMine is true until the shard is revoked, lost or finished.
func (s *FakeShard) IsMine() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ctx.Err() == nil && !s.recording.Finished
}

// Sleep records the duration, and returns at once.
func (s *FakeShard) Sleep(ctx context.Context, duration time.Duration) error {
	s.mu.Lock()
	s.recording.Sleeps = append(s.recording.Sleeps, duration)
	if len(s.recording.Sleeps) == s.config.RevokeAfterSleeps {
		s.revoke()
	}
	s.mu.Unlock()

	if !s.IsMine() {
		return roster.ErrShardLost
	}
	return ctx.Err()
}

// Position returns what was saved last.
func (s *FakeShard) Position() roster.Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saved
}

// Cursor returns the saved text.
func (s *FakeShard) Cursor() string { return s.Position().Text }

// StartTimestamp returns the saved time, unless there is a cursor.
func (s *FakeShard) StartTimestamp() time.Time { return s.Position().StartTimestamp() }

// Save records the offset. It rejects what a real shard rejects with the default limits.
func (s *FakeShard) Save(next roster.Position) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save(next)
}

// SaveCursor records a save of the next offset, with the cursor as its text.
func (s *FakeShard) SaveCursor(cursor string) error {
	if cursor == "" {
		return fmt.Errorf("%w for %s: the cursor must not be empty", roster.ErrInvalidPosition, s.ID())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save(roster.Position{Offset: s.saved.Offset + 1, Text: cursor})
}

func (s *FakeShard) save(next roster.Position) error {
	err := offsets.Validate(next.Offset, next.Text, next.Timestamp, offsets.DefaultTextMaxBytes)
	if err != nil {
		return fmt.Errorf("%w for %s: %w", roster.ErrInvalidPosition, s.ID(), err)
	}
	s.saved = next
	s.recording.Saves = append(s.recording.Saves, next)
	if len(s.recording.Saves) == s.config.RevokeAfterSaves {
		s.revoke()
	}
	return nil
}

// Flush records the saved offset as flushed. Like the cluster, it rejects one that has decreased.
func (s *FakeShard) Flush(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isLost {
		return roster.ErrShardLost
	}
	if err := ctx.Err(); err != nil && err != s.ctx.Err() {
		return err
	}
	if s.saved.Offset < s.recording.Flushed.Offset {
		return fmt.Errorf("%w: it is below the committed one", roster.ErrOffsetRejected)
	}
	s.recording.Flushed = s.saved
	return nil
}

// Finish records that the shard is finished. If it is revoked or lost, Finish only logs a warning.
func (s *FakeShard) Finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.recording.Finished = true
	} else if !s.recording.Finished {
		slog.Warn("the finish is ignored: its work was told to stop", "shard", s.ID())
	}
}

// ReportLoad records the load.
func (s *FakeShard) ReportLoad(load float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recording.Load = load
}

// ReportLag records the lag.
func (s *FakeShard) ReportLag(lag int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recording.Lag = max(lag, 0)
}

// ReportTimeLag records the time lag.
func (s *FakeShard) ReportTimeLag(lag time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recording.TimeLag = max(lag, 0)
}
