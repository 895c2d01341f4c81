// Package kinesis reads streams of Amazon Kinesis with Roster's workers.
//
// This package is experimental: any release may change or remove it.
//
//	reader, err := kinesis.NewReader(ctx, kinesis.Config{AWS: awsConfig, Stream: "orders"})
//	if err != nil {
//		return err
//	}
//	worker, err := kinesis.NewWorker(client, "billing", []*kinesis.Reader{reader}, process)
//	if err != nil {
//		return err
//	}
//	return worker.Run(ctx)
//
// It is a module of its own, so that only its users depend on Amazon's SDK.
package kinesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	sdk "github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"roster"
)

const (
	// The SDK has no timeout of its own. This one includes its retries.
	requestTimeout = 45 * time.Second

	// By default the SDK waits up to 20 seconds before a retry. With many attempts, a throttled
	// request would end as a timeout, which is a failure and can move the shard.
	maxRetryDelay = time.Second
)

// Config configures a [Reader]. The fields after Stream are optional.
type Config struct {
	// AWS has the region and the credentials, usually from the SDK's config.LoadDefaultConfig.
	AWS aws.Config

	// Stream is the stream's name.
	Stream string

	// PollInterval is the time from one read of a shard to the next. By default it is a second,
	// but half a second with a backlog, and a quarter after an empty page that is behind.
	// Kinesis allows a shard five reads a second, for all its consumers together.
	PollInterval time.Duration

	// DisableDeaggregation passes aggregates on as they are. Set it if the records are arbitrary
	// bytes, which can begin like an aggregate by chance.
	DisableDeaggregation bool

	// Logger gets the warnings about throttling and faulty responses. The default is slog.Default().
	Logger *slog.Logger
}

// Record is a record as its producer wrote it. An aggregate yields one for each record in it.
type Record struct {
	Data              []byte
	PartitionKey      string    // empty if the producer gave none
	SequenceNumber    string    // the same for all records of an aggregate
	SubSequenceNumber int       // the index within an aggregate, or else 0
	ArrivalTimestamp  time.Time // when Kinesis stored the record
	Stream            string    // the name of its stream

	// Shard is for OwnerEpoch, IsMine and Sleep. Only the reader may save or finish it.
	Shard roster.Shard
}

// ProcessFunc is called for each record of a shard, in order, in that shard's goroutine. When it
// returns nil, the record counts as processed. After an error the work fails, and later resumes at
// that record, also inside an aggregate. The context is that of a [roster.WorkFunc].
//
// To give a record up because the work must stop, return [roster.ErrShardLost] or the error of the
// context. Returning nil would skip the record.
type ProcessFunc func(context.Context, Record) error

// Reader is a Kinesis stream, whose shards become those of a topic. It is safe for concurrent use.
type Reader struct {
	config      Config
	api         *sdk.Client
	topic       string
	incarnation atomic.Pointer[incarnation]
}

// NewReader looks the stream up, and waits while Kinesis throttles that. It fails if the stream
// does not exist.
func NewReader(ctx context.Context, config Config) (*Reader, error) {
	if config.PollInterval < 0 {
		return nil, errors.New("kinesis: Config.PollInterval must not be negative")
	}
	config.Logger = cmp.Or(config.Logger, slog.Default())
	api := sdk.NewFromConfig(config.AWS, func(options *sdk.Options) {
		options.Retryer = retry.AddWithMaxBackoffDelay(options.Retryer, maxRetryDelay)
	})
	r := &Reader{config: config, api: api}

	throttling := newThrottling(config.Logger.With("stream", config.Stream))
	for {
		err := r.lookUp(ctx)
		if err == nil {
			return r, nil
		}
		if !isThrottled(err) {
			return nil, fmt.Errorf("kinesis: looking up the stream %s: %w", config.Stream, err)
		}
		select {
		case <-time.After(throttling.nextDelay(err)):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (r *Reader) lookUp(ctx context.Context) error {
	listing, err := r.fetchListing(ctx)
	if err != nil {
		return err
	}
	current, err := r.identify(ctx, listing)
	if err != nil {
		return err
	}
	r.incarnation.Store(&current)
	r.topic = fmt.Sprintf("%s.%s.%s", r.config.Stream, current.arn.Region, current.arn.AccountID)
	return nil
}

// Topic returns "STREAM.REGION.ACCOUNT". A worker in the wrong region thus gets another topic.
func (r *Reader) Topic() string { return r.topic }

// ListShards returns the stream's shards and their parents. It is a [roster.ListFunc].
// A name is "CREATION_TIME.SHARD_ID", since a recreated stream reuses the ids.
func (r *Reader) ListShards(ctx context.Context) ([]roster.ShardSpec, error) {
	current, listing, err := r.identifiedListing(ctx)
	if err != nil {
		return nil, err
	}
	var specs []roster.ShardSpec
	for _, entry := range listing {
		var parents []string
		for _, id := range []*string{entry.ParentShardId, entry.AdjacentParentShardId} {
			if id != nil {
				parents = append(parents, current.nameOf(*id))
			}
		}
		specs = append(specs, roster.StreamShard(current.nameOf(*entry.ShardId), parents...))
	}
	return specs, nil
}

func (r *Reader) identifiedListing(ctx context.Context) (*incarnation, []types.Shard, error) {
	listing, err := r.fetchListing(ctx)
	if err != nil {
		return nil, nil, err
	}
	current := *r.incarnation.Load()
	if !current.matches(listing) {
		if current, err = r.identify(ctx, listing); err != nil {
			return nil, nil, err
		}
		// If a later listing matches too, the creation time in between is that of its stream.
		if listing, err = r.fetchListing(ctx); err != nil {
			return nil, nil, err
		}
		if !current.matches(listing) {
			return nil, nil, fmt.Errorf("kinesis: the stream %s is being created", r.config.Stream)
		}
	}
	current.firstNumbers = firstNumbers(listing)
	r.incarnation.Store(&current)
	return &current, listing, nil
}

func (r *Reader) fetchListing(ctx context.Context) ([]types.Shard, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var listing []types.Shard
	request := &sdk.ListShardsInput{StreamName: &r.config.Stream}
	for {
		page, err := r.api.ListShards(ctx, request)
		if err != nil {
			return nil, err
		}
		listing = append(listing, page.Shards...)
		if page.NextToken == nil {
			return listing, nil
		}
		// Kinesis rejects a token together with the stream's name.
		request = &sdk.ListShardsInput{NextToken: page.NextToken}
	}
}

// identify sends a request of which a whole account may send only 20 a second.
func (r *Reader) identify(ctx context.Context, listing []types.Shard) (incarnation, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request := &sdk.DescribeStreamSummaryInput{StreamName: &r.config.Stream}
	response, err := r.api.DescribeStreamSummary(ctx, request)
	if err != nil {
		return incarnation{}, err
	}
	summary := response.StreamDescriptionSummary
	streamARN, err := arn.Parse(*summary.StreamARN)
	if err != nil {
		return incarnation{}, err
	}
	return incarnation{streamARN, summary.StreamCreationTimestamp.Unix(), firstNumbers(listing)}, nil
}

// incarnation is one of the streams that have had a name.
//
// A listing lacks the creation time. But a shard's starting sequence number is specific to its
// stream, so two listings that share one are of the same stream.
type incarnation struct {
	arn          arn.ARN
	createdAt    int64
	firstNumbers map[string]bool
}

func (i incarnation) matches(listing []types.Shard) bool {
	for number := range firstNumbers(listing) {
		if i.firstNumbers[number] {
			return true
		}
	}
	return false
}

func (i incarnation) nameOf(shardID string) string {
	return fmt.Sprintf("%d.%s", i.createdAt, shardID)
}

func firstNumbers(listing []types.Shard) map[string]bool {
	numbers := map[string]bool{}
	for _, entry := range listing {
		numbers[*entry.SequenceNumberRange.StartingSequenceNumber] = true
	}
	return numbers
}
