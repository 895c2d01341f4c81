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
			next := roster.OffsetAndMetadata{Offset: shard.Saved().Offset + 1}
			if err := shard.Save(next); err != nil {
				return err
			}
			if err := shard.Sleep(ctx, time.Hour); err != nil {
				return err
			}
		}
	}

	shard := rostertest.NewFakeShard(rostertest.FakeShardConfig{
		Saved:             roster.OffsetAndMetadata{Offset: 40},
		RevokeAfterSleeps: 2,
	})
	fmt.Println(work(shard.Context(), shard))
	for _, save := range shard.Record().Saves {
		fmt.Println("saved", save.Offset)
	}
	fmt.Println("slept", shard.Record().Sleeps)
	// Output:
	// roster: the shard is lost
	// saved 41
	// saved 42
	// slept [1h0m0s 1h0m0s]
}
