package kinesis

import (
	"math"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
)

// These keep a backlog in many shards from exhausting the memory. The reader in Python shares them.
const (
	// Kinesis sends up to 10 MiB at once, but only 2 MiB a second. Two pages a second are as fast.
	pageBytes       = 1024 * 1024
	backlogInterval = 500 * time.Millisecond

	pageRecords = 5000
	maxGrowth   = 16 // A few records say little about the size of the next thousand.

	// GetRecords sends at most 10 MiB, and 10,000 records.
	maxScale = 10
	maxLimit = 10000
)

const defaultPollInterval = time.Second

// An old cursor can be many empty pages from the next record. This leaves one of the shard's five
// reads a second to other consumers.
const gapInterval = 250 * time.Millisecond

// nextInterval returns the time from the read of this page to the next read. Kinesis may send fewer
// records than the limit, or none, although it has more.
func nextInterval(pollInterval, behind time.Duration, records int, limit int32) time.Duration {
	switch {
	case pollInterval > 0:
		return pollInterval
	case behind > 0 && records == 0:
		return gapInterval
	case behind > 0 || records >= int(limit):
		return backlogInterval
	default:
		return defaultPollInterval
	}
}

// pageScale returns a factor for the size of a page. Fewer reads need larger pages, or the reader
// would never catch up.
func pageScale(pollInterval time.Duration) int64 {
	scale := math.Ceil(float64(pollInterval) / float64(backlogInterval))
	return int64(min(max(scale, 1), maxScale))
}

// nextLimit returns how many records to ask for after these. Kinesis takes no limit in bytes.
func nextLimit(pollInterval time.Duration, limit int32, records []types.Record) int32 {
	if len(records) == 0 {
		return limit
	}
	var size int64
	for _, record := range records {
		size += int64(len(record.Data))
	}
	size = max(size, 1)
	scale := pageScale(pollInterval)
	fitting := max((scale*pageBytes*int64(len(records))+size/2)/size, 1)
	return int32(min(fitting, maxGrowth*int64(limit), scale*pageRecords, maxLimit))
}
