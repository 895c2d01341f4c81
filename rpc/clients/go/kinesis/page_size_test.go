package kinesis

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
)

func TestThePaceInABacklog(t *testing.T) {
	type pace struct {
		afterEmptyPage, afterRecords time.Duration
		limit                        int32
	}
	records := []types.Record{{Data: make([]byte, 1024)}}
	for pollInterval, want := range map[time.Duration]pace{
		0:           {250 * time.Millisecond, 500 * time.Millisecond, 1024},
		time.Second: {time.Second, time.Second, 2048},
		time.Minute: {time.Minute, time.Minute, 10000},
	} {
		got := pace{
			afterEmptyPage: nextInterval(pollInterval, time.Hour, 0, 1000),
			afterRecords:   nextInterval(pollInterval, time.Hour, len(records), 1000),
			limit:          nextLimit(pollInterval, 1000, records),
		}
		if got != want {
			t.Errorf("with PollInterval %v: got %+v, want %+v", pollInterval, got, want)
		}
	}
}
