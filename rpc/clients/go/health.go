package roster

// Reports stalled work and lag in heartbeats.

import (
	"fmt"
	"path"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

const (
	defaultStallThreshold = time.Minute
	profileInterval       = time.Second // A goroutine profile is too slow for each heartbeat.
	maxFieldBytes         = 128 << 10
	stallBytes, lagBytes  = 75, 15 // of an entry, without its strings
)

// activity tracks the calls of a shard during one attempt of its work.
type activity struct {
	calledAt, stalledSince time.Time
	location               string // of the latest stall
	// The calls of a routed shard may all come from request handlers, unless one is Sleep.
	isRouted, hasSlept bool
}

// endCall notes a call of the application, and unlocks the member.
func (s *Shard) endCall() {
	s.calledAt = time.Now()
	s.member.Unlock()
}

func (s *Shard) silence() time.Duration {
	if s.calledAt.IsZero() || s.waits > 0 || s.isRouted && !s.hasSlept {
		return 0
	}
	return time.Since(s.calledAt)
}

func (m *member) reportLag(heartbeat object) {
	lags, size := object{}, 0
	for id, s := range m.shards {
		if s.lag >= 0 && size < maxFieldBytes {
			lags[id], heartbeat["lag"] = s.lag, lags
			size += len(id) + lagBytes
		}
	}
}

func (m *member) reportStalls(heartbeat object) {
	threshold := defaultStallThreshold
	if ms := m.lastResponse.StallMs; ms != nil {
		threshold = time.Duration(*ms) * time.Millisecond
	}
	var stacks map[string][]string
	var started []string
	stalls, size := object{}, 0
	for id, s := range m.shards {
		silence := s.silence()
		if threshold == 0 || silence <= threshold || m.running[id] == nil {
			continue
		}
		if !s.stalledSince.Equal(s.calledAt) {
			if stacks == nil && time.Since(m.profiledAt) < profileInterval {
				continue
			} else if stacks == nil {
				stacks, m.profiledAt = m.stacksByShard(), time.Now()
			}
			s.stalledSince, s.location = s.calledAt, locate(stacks[id])
			started = append(started, fmt.Sprintf("%s (%s)", id, s.location))
		}
		if size += len(id) + len(s.location) + stallBytes; size < maxFieldBytes {
			stalls[id] = object{"owner_epoch": s.OwnerEpoch, "silent_ms": silence.Milliseconds(),
				"location": orNull(s.location)}
			heartbeat["stalled"] = stalls
		}
	}
	if len(started) > 0 {
		m.log.Warn("stalled", "threshold", threshold, "shards", summarize(started))
	}
}

var mainModule = sync.OnceValue(func() string {
	if build, ok := debug.ReadBuildInfo(); ok && build.Main.Path != "" {
		return build.Main.Path
	}
	return "main"
})

// locate names the innermost frame in the main module, preferably of the work's own goroutine.
func locate(stacks []string) (location string) {
	for _, stack := range stacks {
		if location != "" && !strings.Contains(stack, "roster.(*member).run") {
			continue
		}
		for _, line := range strings.Split(stack, "\n") {
			// The columns are "#", the address, "function+offset" and "file:line".
			columns := strings.FieldsFunc(line, func(r rune) bool { return r == '\t' })
			if len(columns) == 4 && isApplication(columns[2]) {
				function, _, _ := strings.Cut(path.Base(columns[2]), "+")
				location = path.Base(columns[3]) + " in " + function
				break
			}
		}
	}
	return location
}

func isApplication(function string) bool {
	rest, isInModule := strings.CutPrefix(function, mainModule())
	return isInModule && strings.IndexAny(rest, "./_") == 0 || strings.HasPrefix(function, "main.")
}
