package roster

// Leases and back-offs are measured with now, so a point in time is a time.Duration.

import "time"

// never is later than any result of now.
const never = time.Duration(1 << 62)

// sleep waits for the duration, or until done is closed.
func sleep(done <-chan struct{}, duration time.Duration) {
	select {
	case <-done:
	case <-time.After(duration):
	}
}

func clamp(low, value, high time.Duration) time.Duration {
	return max(low, min(value, high))
}
