package main

import (
	"fmt"
	"time"

	"roster"
)

// The first field of a schedule is the second.
var jobs = []*job{
	{name: "report", crontab: "0 0 3 * * *", run: report},
	{name: "refresh", crontab: "*/10 * * * * *", run: refresh},
}

func report(shard roster.Shard, scheduled time.Time) error {
	fmt.Println("the report of", scheduled.Format(time.DateOnly))
	return nil
}

func refresh(shard roster.Shard, scheduled time.Time) error {
	fmt.Println("refreshing at", scheduled.Format(time.TimeOnly))
	return nil
}
