package kinesis

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/aws/smithy-go"
)

const (
	minBackoff      = time.Second
	maxBackoff      = 4 * time.Second
	firstWarning    = 10 * time.Second
	warningInterval = time.Minute
)

var throttlingCodes = []string{
	"ProvisionedThroughputExceededException",
	"LimitExceededException",
	"KMSThrottlingException",
	"ThrottlingException",
}

func isThrottled(err error) bool {
	var failure smithy.APIError
	return errors.As(err, &failure) && slices.Contains(throttlingCodes, failure.ErrorCode())
}

// throttling has the back-off and the warnings for one request that Kinesis keeps throttling.
type throttling struct {
	log     *slog.Logger
	beganAt time.Time
	warnAt  time.Time
	backoff time.Duration
}

func newThrottling(log *slog.Logger) *throttling {
	now := time.Now()
	return &throttling{log: log, beganAt: now, warnAt: now.Add(firstWarning), backoff: minBackoff}
}

func (t *throttling) nextDelay(err error) time.Duration {
	if now := time.Now(); now.After(t.warnAt) {
		t.warnAt = now.Add(warningInterval)
		duration := now.Sub(t.beganAt).Round(time.Second)
		t.log.Warn("Kinesis has throttled all requests", "duration", duration, "error", err)
	}
	// The jitter separates the consumers that compete for one limit.
	delay := t.backoff/2 + rand.N(t.backoff)
	t.backoff = min(2*t.backoff, maxBackoff)
	return delay
}
