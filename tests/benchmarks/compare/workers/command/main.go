// Command command is the work that ../../handover.py gives to rosterctl work.
package main

import (
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"roster.test/compare/workers/event"
)

func variable(name string) int64 {
	value, err := strconv.ParseInt(os.Getenv(name), 10, 64)
	if err != nil {
		log.Fatalf("%s: %v", name, err)
	}
	return value
}

func main() {
	epoch, offset := variable("ROSTER_OWNER_EPOCH"), variable("ROSTER_OFFSET")
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	event.Print("start", epoch, offset)
	<-stop
	fmt.Println(os.Getenv("ROSTER_CONTROL"), "offset", offset+1)
	event.Print("end", epoch, offset+1)
}
