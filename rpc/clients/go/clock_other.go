//go:build !linux

package roster

import "time"

// now reads the time of day, which somebody may set back. That is good enough for development.
func now() time.Duration {
	return time.Duration(time.Now().UnixNano())
}
