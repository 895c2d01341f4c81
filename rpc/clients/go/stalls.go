package roster

// Detects work that has not called its shard for a long time.

import (
	"fmt"
	"time"
)

const (
	defaultStallThreshold = time.Minute
	profileInterval       = time.Second // A goroutine profile is too slow for each heartbeat.
	maxFieldBytes         = 128 << 10   // for the stalls of a heartbeat, and for each kind of lag
	stallBytes            = 75          // of an entry, without its strings
	lagBytes              = 15
)

// activity tracks the calls of a shard during one attempt of its work.
type activity struct {
	calledAt     time.Time
	stalledSince time.Time // the calledAt of the latest stall that was located
	location     string    // of that stall
	isRouted     bool
	hasSlept     bool
}

func (a *activity) isStallLocated() bool { return a.stalledSince.Equal(a.calledAt) }

func (s *ownedShard) silence() time.Duration {
	// The calls of a routed shard may all come from request handlers, unless one is Sleep.
	mayBeIdle := s.isRouted && !s.hasSlept
	if s.calledAt.IsZero() || s.waits > 0 || mayBeIdle {
		return 0
	}
	return time.Since(s.calledAt)
}

func (m *member) stallThreshold() time.Duration {
	if ms := m.lastResponse.StallMs; ms != nil {
		return time.Duration(*ms) * time.Millisecond
	}
	return defaultStallThreshold
}

func (m *member) stalledShards() []*ownedShard {
	threshold := m.stallThreshold()
	if threshold == 0 {
		return nil // The group has turned the check off.
	}

	var stalled []*ownedShard
	for id := range m.running {
		if s := m.shards[id]; s.silence() > threshold {
			stalled = append(stalled, s)
		}
	}
	return stalled
}

func (m *member) stallReports() map[string]stallReport {
	stalled := m.stalledShards()
	if started := m.locateNewStalls(stalled); len(started) > 0 {
		m.log.Warn("stalled", "threshold", m.stallThreshold(), "shards", summarize(started))
	}

	reports := map[string]stallReport{}
	size := 0
	for _, s := range stalled {
		if !s.isStallLocated() {
			continue // It waits for the next profile.
		}
		size += len(s.id) + len(s.location) + stallBytes
		if size >= maxFieldBytes {
			break
		}
		reports[s.id] = stallReport{
			OwnerEpoch: s.ownerEpoch,
			SilentMs:   s.silence().Milliseconds(),
			Location:   s.location,
		}
	}
	return reports
}

func (m *member) locateNewStalls(stalled []*ownedShard) (descriptions []string) {
	if time.Since(m.profiledAt) < profileInterval {
		return nil
	}
	var stacks map[string][]string
	for _, s := range stalled {
		if s.isStallLocated() {
			continue
		}
		if stacks == nil {
			stacks = m.stacksByShard()
			m.profiledAt = time.Now()
		}
		s.stalledSince = s.calledAt
		s.location = locate(stacks[s.id])
		descriptions = append(descriptions, fmt.Sprintf("%s (%s)", s.id, s.location))
	}
	return descriptions
}
