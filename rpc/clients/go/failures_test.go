package roster

// What ends a run of failures. These tests move a call's start back, instead of waiting.

import (
	"errors"
	"testing"
	"time"
)

var errWork = errors.New("a test")

// afterThreeFailures returns a shard whose fourth call began at offset 10, the given time ago.
func afterThreeFailures(age time.Duration) (*member, *handle) {
	m, s := working(never)
	for i := range 3 {
		s.failures.started(int64(i))
		s.Save(Position{Offset: 10})
		s.failures.ended(errWork)
	}
	s.failures.started(10)
	s.failures.startedAt -= age
	return m, s
}

func TestProgressOrAMinuteEndsARunOfFailures(t *testing.T) {
	for _, test := range []struct {
		name  string
		age   time.Duration
		saves []int64
		count int
	}{
		{"progress for five seconds", 5 * time.Second, []int64{11}, 0},
		{"a minute without progress", time.Minute, nil, 0},
		{"progress in a short call", -time.Hour, []int64{11}, 3},
		{"only the progress of earlier calls", 5 * time.Second, nil, 3},
		{"the same offset", 5 * time.Second, []int64{10}, 3},
		{"a step back and forth", 5 * time.Second, []int64{9, 10}, 3},
	} {
		call := func() (*member, *handle) {
			m, s := afterThreeFailures(test.age)
			for _, offset := range test.saves {
				s.Save(Position{Offset: offset})
			}
			return m, s
		}

		m, s := call()
		if count := m.nextHeartbeat().Failures[s.id].Count; count != test.count {
			t.Errorf("%s: the running call reports %d failures", test.name, count)
		}

		_, s = call()
		delay := s.failures.ended(errWork)
		if s.failures.count != test.count+1 || delay != backoff<<test.count {
			t.Errorf("%s: the next failure is number %d, with a back-off of %v",
				test.name, s.failures.count, delay)
		}
	}
}

func TestProgressEndsARunOfRejectedFinishes(t *testing.T) {
	_, s := afterThreeFailures(5 * time.Second)
	s.failures.rejectedFinishes = 3
	s.SaveCursor("a")
	s.failures.ended(nil)
	s.failures.finishRejected(errWork)
	if s.failures.count != 1 {
		t.Errorf("the rejection is failure number %d", s.failures.count)
	}
}
