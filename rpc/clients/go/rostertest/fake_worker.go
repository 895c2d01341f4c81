package rostertest

import (
	"context"
	"fmt"

	"roster"
)

// FakeWorker is a [roster.Holder] that owns fake shards. Create it with [NewFakeWorker]. It is safe
// for concurrent use.
type FakeWorker struct {
	shards map[string]*FakeShard
}

var _ roster.Holder = (*FakeWorker)(nil)

// NewFakeWorker returns a worker that owns the shards.
func NewFakeWorker(shards ...*FakeShard) *FakeWorker {
	w := &FakeWorker{shards: map[string]*FakeShard{}}
	for _, shard := range shards {
		w.shards[shard.ID()] = shard
	}
	return w
}

// Hold calls use with the fake shard. Like [roster.Worker.Hold], it fails with [roster.ErrNotOwner]
// if the shard is unknown, has another epoch, or is revoked, lost or finished.
func (w *FakeWorker) Hold(ctx context.Context, id string, ownerEpoch int64,
	use func(context.Context, roster.Shard) error) error {
	shard := w.shards[id]
	if shard == nil {
		return fmt.Errorf("%w: %s is not assigned to this worker", roster.ErrNotOwner, id)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := shard.beginHold(ownerEpoch, cancel); err != nil {
		return err
	}
	return use(ctx, shard)
}

// beginHold makes the shard call onStop when it is revoked or lost.
func (s *FakeShard) beginHold(ownerEpoch int64, onStop context.CancelFunc) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reason := s.reasonAgainstHold(ownerEpoch); reason != "" {
		return fmt.Errorf("%w: %s %s", roster.ErrNotOwner, s.ID(), reason)
	}
	s.holds = append(s.holds, onStop)
	return nil
}

func (s *FakeShard) reasonAgainstHold(ownerEpoch int64) string {
	switch {
	case ownerEpoch != roster.AnyOwnerEpoch && ownerEpoch != s.OwnerEpoch():
		return fmt.Sprintf("has the owner epoch %d, not %d", s.OwnerEpoch(), ownerEpoch)
	case s.recording.Finished:
		return "is finished"
	case s.isLost:
		return "is paused for lack of a lease"
	case s.ctx.Err() != nil:
		return "is being handed over"
	}
	return ""
}
