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
}

func (a *activity) isStallLocated() bool { return a.stalledSince.Equal(a.calledAt) }

func (h *handle) silence() time.Duration {
	if h.calledAt.IsZero() || h.waits > 0 {
		return 0
	}
	return time.Since(h.calledAt)
}

func (m *member) stallThreshold() time.Duration {
	if ms := m.lastResponse.StallThresholdMs; ms != nil {
		return time.Duration(*ms) * time.Millisecond
	}
	return defaultStallThreshold
}

func (m *member) stalledWork() []*handle {
	threshold := m.stallThreshold()
	if threshold == 0 {
		return nil // The group has turned the check off.
	}

	var stalled []*handle
	for _, s := range m.shards {
		if s.isWorking && s.work.silence() > threshold {
			stalled = append(stalled, s.work)
		}
	}
	return stalled
}

// longWaits returns the assigned shards that have waited too long for Prepare or Discard.
func (m *member) longWaits() []*ownedShard {
	threshold := m.stallThreshold()
	if threshold == 0 {
		return nil
	}

	var waiting []*ownedShard
	for id, s := range m.shards {
		if m.awaitedCall(id) != "" && now()-s.assignedAt > threshold {
			waiting = append(waiting, s)
		}
	}
	return waiting
}

func (m *member) stallReports() map[string]stallReport {
	reports := map[string]stallReport{}
	size := 0
	add := func(s *ownedShard, silence time.Duration, location string) {
		size += len(s.id) + len(location) + stallBytes
		if size < maxFieldBytes {
			reports[s.id] = stallReport{
				OwnerEpoch: s.ownerEpoch,
				SilentMs:   silence.Milliseconds(),
				Location:   location,
			}
		}
	}

	stalled := m.stalledWork()
	started := m.locateNewStalls(stalled)
	for _, work := range stalled {
		if work.isStallLocated() { // The others wait for the next profile.
			add(work.ownedShard, work.silence(), work.location)
		}
	}
	for _, s := range m.longWaits() {
		call := m.awaitedCall(s.id)
		add(s, now()-s.assignedAt, call)
		if !s.hasLoggedWait {
			s.hasLoggedWait = true
			started = append(started, fmt.Sprintf("%s (%s)", s.id, call))
		}
	}
	if len(started) > 0 {
		m.log.Warn("stalled", "threshold", m.stallThreshold(), "shards", summarize(started))
	}
	return reports
}

func (m *member) locateNewStalls(stalled []*handle) (descriptions []string) {
	if time.Since(m.profiledAt) < profileInterval {
		return nil
	}
	var stacks map[string][]string
	for _, work := range stalled {
		if work.isStallLocated() {
			continue
		}
		if stacks == nil {
			stacks = m.stacksByShard()
			m.profiledAt = time.Now()
		}
		work.stalledSince = work.calledAt
		work.location = locate(stacks[work.id])
		descriptions = append(descriptions, fmt.Sprintf("%s (%s)", work.id, work.location))
	}
	return descriptions
}
