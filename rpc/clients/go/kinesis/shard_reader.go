package kinesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"roster"
)

var errShardGone = errors.New("kinesis: the shard no longer exists")

// Read reads a shard of the reader's topic. It is the work of [NewWorker]. It returns nil when
// it has finished the shard, and [roster.ErrShardLost] or the error of ctx when it had to stop.
// Other errors are those of process or of the SDK, [ErrMalformedAggregate], or say that a seek or
// an import has set a cursor of the wrong form.
func (r *Reader) Read(ctx context.Context, shard roster.Shard, process ProcessFunc) error {
	s := &shardReader{reader: r, shard: shard, process: process, readUntil: time.Now()}
	// The size of the records is unknown, and each may have a megabyte.
	s.limit = int32(pageScale(r.config.PollInterval))
	if _, err := fmt.Sscanf(shard.Name(), "%d.%s", &s.createdAt, &s.shardID); err != nil {
		return fmt.Errorf("kinesis: %s is not named after a shard of Kinesis: %w", shard.ID(), err)
	}
	if err := s.readToEnd(ctx); err != nil {
		return err
	}
	shard.Finish()
	return nil
}

// shardReader is one call of the work.
type shardReader struct {
	reader    *Reader
	shard     roster.Shard
	process   ProcessFunc
	createdAt int64
	shardID   string
	readUntil time.Time // Records that have arrived since then may be unread.
	limit     int32     // of the records in the next page

	iterator      string // empty if a new one is needed
	iteratorStart cursor // the cursor that it was made for, if any
	seemsEnded    bool   // A response has lacked an iterator, and the shard is closed.
}

func (s *shardReader) readToEnd(ctx context.Context) error {
	for !s.isOfDeletedStream() {
		page, err := callPatiently(ctx, s, s.fetchUnlessGone)
		if errors.Is(err, errShardGone) {
			return nil
		}
		if err != nil {
			return err
		}
		readAt := time.Now()
		behind := time.Duration(aws.ToInt64(page.MillisBehindLatest)) * time.Millisecond
		s.readUntil = readAt.Add(-behind)
		for _, stored := range page.Records {
			if err := s.processStored(ctx, stored); err != nil {
				return err
			}
		}
		s.shard.ReportTimeLag(behind)

		s.iterator = aws.ToString(page.NextShardIterator)
		if s.iterator == "" {
			if isEnd, err := s.confirmEnd(ctx, page); isEnd || err != nil {
				return err
			}
		}
		interval := nextInterval(s.reader.config.PollInterval, behind, len(page.Records), s.limit)
		s.limit = nextLimit(s.reader.config.PollInterval, s.limit, page.Records)
		if err := s.shard.Sleep(ctx, max(interval-time.Since(readAt), 0)); err != nil {
			return err
		}
	}
	return nil
}

// confirmEnd reports whether a page without an iterator is the shard's end, rather than a faulty
// response. Emulators name no children. A closed shard may still have unread records, so without
// children the end counts only if a new iterator finds it again.
func (s *shardReader) confirmEnd(ctx context.Context, page *sdk.GetRecordsOutput) (bool, error) {
	if len(page.ChildShards) > 0 || s.seemsEnded {
		return true, nil
	}
	entry, err := callPatiently(ctx, s, s.findInListing)
	if err != nil {
		return false, err
	}
	s.seemsEnded = entry != nil && aws.ToString(entry.SequenceNumberRange.EndingSequenceNumber) != ""
	if !s.seemsEnded {
		s.reader.config.Logger.Warn(
			"Kinesis has sent no iterator for a shard that is not listed as closed; "+
				"the reader gets a new one", "shard", s.shard.ID())
	}
	return false, nil
}

func (s *shardReader) isOfDeletedStream() bool {
	return s.createdAt < s.reader.incarnation.Load().createdAt
}

func (s *shardReader) processStored(ctx context.Context, stored types.Record) error {
	sequenceNumber := *stored.SequenceNumber
	arrivalTimestamp := *stored.ApproximateArrivalTimestamp
	s.shard.ReportTimeLag(time.Since(arrivalTimestamp))

	records := []Record{{PartitionKey: aws.ToString(stored.PartitionKey), Data: stored.Data}}
	if !s.reader.config.DisableDeaggregation && isAggregate(stored.Data) {
		var err error
		if records, err = unpack(stored.Data); err != nil {
			return fmt.Errorf("%w: %s: %w", ErrMalformedAggregate, sequenceNumber, err)
		}
	}
	for index := s.firstUnprocessed(stored); index < len(records); index++ {
		if !s.shard.IsMine() {
			return roster.ErrShardLost
		}
		record := records[index]
		record.SequenceNumber = sequenceNumber
		record.SubSequenceNumber = index
		record.ArrivalTimestamp = arrivalTimestamp
		record.Stream = s.reader.config.Stream
		record.Shard = s.shard
		if err := s.process(ctx, record); err != nil {
			return err
		}
		if err := s.shard.SaveCursor(cursorAfter(sequenceNumber, index, len(records))); err != nil {
			return err
		}
		s.seemsEnded = false // Not for each page: a new iterator may repeat an aggregate.
		s.shard.ReportTimeLag(time.Since(arrivalTimestamp))
	}
	return nil
}

// firstUnprocessed returns a sub-sequence number. An iterator can only start at a whole aggregate.
func (s *shardReader) firstUnprocessed(stored types.Record) int {
	// Even the first record can be another one, if that of the cursor has expired.
	if *stored.SequenceNumber != s.iteratorStart.sequenceNumber {
		return 0
	}
	// An aggregate that stays packed is repeated as a whole. Skipping it would lose its rest.
	if s.reader.config.DisableDeaggregation && isAggregate(stored.Data) {
		return 0
	}
	return s.iteratorStart.nextIndex
}

// callPatiently waits while Kinesis throttles. A failure would move the shard, which cannot help.
func callPatiently[T any](
	ctx context.Context, s *shardReader, request func(context.Context) (*T, error),
) (*T, error) {
	throttling := newThrottling(s.reader.config.Logger.With("shard", s.shard.ID()))
	for {
		response, err := request(ctx)
		if !isThrottled(err) {
			return response, err
		}
		s.shard.ReportTimeLag(time.Since(s.readUntil))
		if err := s.shard.Sleep(ctx, throttling.nextDelay(err)); err != nil {
			return nil, err
		}
	}
}

// fetchUnlessGone returns errShardGone only if the stream exists, and does not list the shard.
func (s *shardReader) fetchUnlessGone(ctx context.Context) (*sdk.GetRecordsOutput, error) {
	page, fetchErr := s.fetch(ctx)
	if !errors.As(fetchErr, new(*types.ResourceNotFoundException)) {
		return page, fetchErr
	}
	entry, err := s.findInListing(ctx)
	if err != nil {
		return nil, err
	}
	if entry == nil {
		return nil, errShardGone
	}
	return nil, fetchErr
}

// findInListing returns nil if a new listing lacks the shard.
func (s *shardReader) findInListing(ctx context.Context) (*types.Shard, error) {
	current, listing, err := s.reader.identifiedListing(ctx)
	if err != nil {
		return nil, err
	}
	for _, entry := range listing {
		if current.nameOf(*entry.ShardId) == s.shard.Name() {
			return &entry, nil
		}
	}
	return nil, nil
}

func (s *shardReader) fetch(ctx context.Context) (*sdk.GetRecordsOutput, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	api := s.reader.api
	request := &sdk.GetRecordsInput{ShardIterator: &s.iterator, Limit: &s.limit}
	if s.iterator != "" {
		page, err := api.GetRecords(ctx, request)
		if !errors.As(err, new(*types.ExpiredIteratorException)) {
			return page, err
		}
	}
	if err := s.renewIterator(ctx); err != nil {
		return nil, err
	}
	return api.GetRecords(ctx, request)
}

func (s *shardReader) renewIterator(ctx context.Context) error {
	if text := s.shard.Cursor(); text != "" {
		start, err := parseCursor(text)
		if err != nil {
			return err
		}
		s.iteratorStart = start
	}
	response, err := s.reader.api.GetShardIterator(ctx, s.iteratorRequest())
	if err != nil {
		return err
	}
	s.iterator = aws.ToString(response.ShardIterator)
	return nil
}

func (s *shardReader) iteratorRequest() *sdk.GetShardIteratorInput {
	request := &sdk.GetShardIteratorInput{StreamName: &s.reader.config.Stream, ShardId: &s.shardID}
	start := s.iteratorStart
	startTimestamp := s.shard.StartTimestamp()
	switch {
	case start.isComplete:
		request.ShardIteratorType = types.ShardIteratorTypeAfterSequenceNumber
		request.StartingSequenceNumber = &start.sequenceNumber
	case start.sequenceNumber != "":
		request.ShardIteratorType = types.ShardIteratorTypeAtSequenceNumber
		request.StartingSequenceNumber = &start.sequenceNumber
	case !startTimestamp.IsZero():
		request.ShardIteratorType = types.ShardIteratorTypeAtTimestamp
		request.Timestamp = &startTimestamp
	default:
		request.ShardIteratorType = types.ShardIteratorTypeTrimHorizon
	}
	return request
}
