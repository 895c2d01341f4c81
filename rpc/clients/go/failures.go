package roster

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"
)

const (
	backoff       = time.Second // after an error, and before work that has returned is called again
	maxBackoff    = 10 * time.Second
	maxErrorBytes = 512
	maxFailures   = 100 // per heartbeat, to bound its size

	failuresToMove = 3 // The cluster moves a shard at this count.
)

// A call of the work ends a run of failures once it has lasted this long.
const (
	recoveryTime         = time.Minute
	progressRecoveryTime = 5 * time.Second // if it has also saved a higher offset
)

// catchPanic calls the application's code, and turns a panic into an error.
func catchPanic(call func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	return call()
}

var errGoexit = errors.New("the function called runtime.Goexit")

// isolate is like catchPanic, but the caller also outlasts runtime.Goexit, which nothing can stop.
func isolate(call func() error) error {
	result := make(chan error)
	go func() {
		err := errGoexit
		defer func() { result <- err }()
		err = catchPanic(call)
	}()
	return <-result
}

// failures counts the consecutive failures of the work on one shard.
type failures struct {
	count      int
	lastError  string
	mustReport bool // until the cluster has acknowledged a count of 0
	resetSeq   int  // the last heartbeat that carried a count of 0

	rejectedFinishes int
	failedLoads      int // of the shard's copy. They count only if the work fails too.

	// These describe the current call of the work.
	startedAt     time.Duration
	startOffset   int64
	hasProgressed bool
}

func (f *failures) started(offset int64) {
	f.startedAt = now()
	f.startOffset = offset
	f.hasProgressed = false
}

func (f *failures) saved(offset int64) {
	if offset > f.startOffset {
		f.hasProgressed = true
	}
}

// hasRecovered reports whether the current call of the work ends the run of failures.
// Progress alone does not: work that saves once and then fails at once must still move.
func (f *failures) hasRecovered() bool {
	age := now() - f.startedAt
	if f.hasProgressed {
		return age >= progressRecoveryTime
	}
	return age >= recoveryTime
}

func (f *failures) isFailing() bool { return f.count > 0 && !f.hasRecovered() }

func (f *failures) reset() {
	f.count = 0
	f.failedLoads = 0
	f.lastError = ""
}

// ended records the result of the work, and returns the back-off.
func (f *failures) ended(err error) time.Duration {
	hasRecovered := f.hasRecovered()
	if hasRecovered {
		f.rejectedFinishes = 0
	}
	if err == nil || hasRecovered {
		f.reset()
	}
	f.startedAt = never
	if err == nil {
		return backoff
	}
	text := strings.ReplaceAll(err.Error(), "\x00", "?")
	f.count += f.failedLoads + 1
	f.failedLoads = 0
	f.lastError = text[:min(len(text), maxErrorBytes)]
	f.mustReport = true

	doublings := min(f.count-1, 16) // More could overflow.
	return min(backoff<<doublings, maxBackoff)
}

// finishRejected records a failure of work that has already ended, and returns the back-off.
func (f *failures) finishRejected(err error) time.Duration {
	// The return of the work has reset the count, but repeated rejections must add up.
	f.count = max(f.count, f.rejectedFinishes)
	f.rejectedFinishes++
	return f.ended(err)
}

// blocked records that the work cannot start, with a count that moves the shard.
func (f *failures) blocked(err error) {
	f.startedAt = never
	f.count = max(f.count, failuresToMove-1)
	f.ended(err)
}

// report returns the shard's entry for the heartbeat with the number seq.
func (f *failures) report(ownerEpoch int64, seq int) failureReport {
	if !f.isFailing() {
		f.count, f.lastError = 0, ""
		f.resetSeq = seq
	}
	return failureReport{OwnerEpoch: ownerEpoch, Count: f.count, LastError: f.lastError}
}

func (f *failures) acknowledged(seq int) {
	if f.count == 0 && f.resetSeq == seq {
		f.mustReport = false
	}
}
