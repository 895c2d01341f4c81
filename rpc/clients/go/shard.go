package roster

import (
	"context"
	"fmt"
	"math"
)

// Position says where the work on a shard stands.
type Position struct {
	Offset int64  `json:"offset"`
	Text   string `json:"text"`
	TimeMs int64  `json:"time,omitempty"`
}

// Shard is a shard under one owner epoch.
type Shard struct {
	ID          string // "topic/name"
	Topic, Name string
	OwnerEpoch  int64 // Send it along with each write to a store that can compare it.

	member                *member // Its lock guards the rest.
	ctx                   context.Context
	position              Position
	saves, answered       int // how many saves there were, and the cluster has heard
	load                  *float64
	isRefused, isFinished bool
}

// IsMine is asked before each piece of work. If it is false, save and return. Unlike the work's
// context it looks at the clock, so it is right at once after the machine has slept.
func (s *Shard) IsMine() bool {
	s.member.Lock()
	defer s.member.Unlock()
	return s.ctx.Err() == nil && !s.isFinished && now() < s.member.stopAt
}

// Position returns what was saved last, here or by an earlier owner.
func (s *Shard) Position() Position {
	s.member.Lock()
	defer s.member.Unlock()
	return s.position
}

// Save notes where the next owner begins. The next beat stores it, before any handover. It fails
// only if the offset falls.
func (s *Shard) Save(p Position) error {
	s.member.Lock()
	defer s.member.Unlock()
	if p.Offset < s.position.Offset {
		return fmt.Errorf("the offset of %s must not fall below %d", s.ID, s.position.Offset)
	}
	s.position, s.saves = p, s.saves+1
	return nil
}

// Flush waits until the cluster has what was saved. It fails if that is not certain.
func (s *Shard) Flush() error {
	s.member.Lock()
	defer s.member.Unlock()
	saves := s.saves
	s.member.hurry()
	for s.answered < saves && now() < s.member.stopAt {
		s.member.changed.Wait()
	}
	if s.answered < saves || s.isRefused {
		return fmt.Errorf("the cluster has not confirmed the progress of %s", s.ID)
	}
	return nil
}

// Finish says that this sealed shard has been read to its end. Return afterwards.
func (s *Shard) Finish() {
	s.member.Lock()
	defer s.member.Unlock()
	s.isFinished = true
}

// ReportLoad says how much work the shard is, in a unit that the whole group uses.
func (s *Shard) ReportLoad(load float64) {
	s.member.Lock()
	defer s.member.Unlock()
	if !math.IsNaN(load) && !math.IsInf(load, 0) {
		s.load = &load
	}
}
