package rostertest_test

import (
	"context"
	"fmt"
	"time"

	"roster"
	"roster/rostertest"
)

func ExampleFakeShard() {
	work := func(ctx context.Context, shard roster.Shard) error {
		for {
			next := roster.Position{Offset: shard.Position().Offset + 1}
			if err := shard.Save(next); err != nil {
				return err
			}
			if err := shard.Sleep(ctx, time.Hour); err != nil {
				return err
			}
		}
	}

	shard := rostertest.NewFakeShard(rostertest.FakeShardConfig{
		Position:          roster.Position{Offset: 40},
		RevokeAfterSleeps: 2,
	})
	fmt.Println(work(shard.Context(), shard))
	for _, save := range shard.Recording().Saves {
		fmt.Println("saved", save.Offset)
	}
	fmt.Println("slept", shard.Recording().Sleeps)
	// Output:
	// roster: the shard is lost
	// saved 41
	// saved 42
	// slept [1h0m0s 1h0m0s]
}

func ExampleFakeShard_SaveCursor() {
	shard := rostertest.NewFakeShard(rostertest.FakeShardConfig{
		Position: roster.Position{Timestamp: time.Unix(1700000000, 0)},
	})
	fmt.Println("starts at", shard.StartTimestamp().Unix())
	fmt.Println(shard.SaveCursor(""))
	fmt.Println(shard.SaveCursor("4959"))
	shard.ReportTimeLag(time.Minute)
	fmt.Println(shard.Position().Offset, shard.Cursor(), shard.Recording().TimeLag)
	// Output:
	// starts at 1700000000
	// roster: invalid position for test/0: the cursor must not be empty
	// <nil>
	// 1 4959 1m0s
}

func ExampleFakeShard_Finish() {
	early := rostertest.NewFakeShard(rostertest.FakeShardConfig{})
	early.Finish()
	early.Revoke()
	early.Finish()

	late := rostertest.NewFakeShard(rostertest.FakeShardConfig{})
	late.Revoke()
	late.Finish()
	fmt.Println(early.Recording().Finished, late.Recording().Finished)
	// Output: true false
}
