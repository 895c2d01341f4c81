// Package event prints the lines that ../../handover.py reads.
package event

import (
	"fmt"
	"log"

	"golang.org/x/sys/unix"
)

// Print reports that the work starts or ends now. Go's own monotonic clock has no absolute value.
func Print(name string, epoch, offset int64) {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		log.Fatal(err)
	}
	fmt.Println(name, now.Nano(), epoch, offset)
}
