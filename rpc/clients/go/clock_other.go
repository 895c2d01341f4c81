//go:build !linux

package roster

import "time"

// The time of day will do for development.
func now() time.Duration { return time.Duration(time.Now().UnixNano()) }
