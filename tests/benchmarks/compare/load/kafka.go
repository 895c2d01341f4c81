package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const topic = "load-topic-1"

// A consumer is the only member of its group. Its generation fences its commits, and each commit
// renews its session.
type consumer struct {
	member
	commit kmsg.OffsetCommitRequest
}

func commitRequest(group string) kmsg.OffsetCommitRequest {
	partitions := make([]kmsg.OffsetCommitRequestTopicPartition, *shards)
	for i := range partitions {
		partitions[i].Default()
		partitions[i].Partition = int32(i)
	}
	return kmsg.OffsetCommitRequest{Version: 8, Group: group,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: partitions}}}
}

func newConsumer(ctx context.Context, name string) (owner, error) {
	c := &consumer{member{group: name, topic: topic, partitions: *shards}, commitRequest(name)}
	if err := c.register(ctx); err != nil {
		return nil, err
	}
	err := c.join(ctx)
	c.commit.MemberID, c.commit.Generation = c.id, c.generation
	return c, err
}

func (c *consumer) save(ctx context.Context, offset int64) (err error) {
	defer func() {
		if err != nil {
			c.disconnect()
		}
	}()
	if c.conn == nil {
		if err := c.connectToCoordinator(ctx, c.group); err != nil {
			return err
		}
	}
	for i := range c.commit.Topics[0].Partitions {
		c.commit.Topics[0].Partitions[i].Offset = offset
	}
	var response kmsg.OffsetCommitResponse
	if err := c.call(ctx, &c.commit, &response); err != nil {
		return err
	}
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			if partition.ErrorCode != 0 {
				return codeError(partition.ErrorCode)
			}
		}
	}
	return nil
}

func (c *consumer) read(ctx context.Context) (offsets []int64, err error) {
	request := kmsg.OffsetFetchRequest{Version: 6, Group: c.group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: c.assigned}}}
	var response kmsg.OffsetFetchResponse
	if err := c.call(ctx, &request, &response); err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			offsets = append(offsets, partition.Offset)
		}
	}
	return offsets, codeError(response.ErrorCode)
}

// leave keeps the group out of a later listing.
func (c *consumer) leave(ctx context.Context) error { return c.deleteGroup(ctx, c.id) }

// A floorClient sends the same commits to floor_commit, which has no groups and serves no reads.
type floorClient struct{ consumer }

func newFloorClient(ctx context.Context, name string) (owner, error) {
	c := &floorClient{consumer{commit: commitRequest(name)}}
	c.commit.MemberID = fmt.Sprintf("load-%036d", 0) // as long as a real one
	return c, c.connect(ctx, servers()[0])
}

func (*floorClient) read(context.Context) ([]int64, error) { return nil, nil }
