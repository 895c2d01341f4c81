package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	topic            = "load-topic-1"
	memberIDRequired = 79
)

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("load"))

// A consumer is the only member of a classic group, in Kafka or in Roster. Its generation fences
// its commits, and each commit renews its session.
type consumer struct {
	conn   net.Conn // nil after a failed commit
	reader *bufio.Reader
	buffer []byte
	commit kmsg.OffsetCommitRequest
}

func codeError(code int16) error {
	if code != 0 {
		return fmt.Errorf("error code %d", code)
	}
	return nil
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
	c := &consumer{commit: commitRequest(name)}
	for { // Kafka creates and loads its offsets topic on demand
		if err := c.join(ctx); err == nil || ctx.Err() != nil {
			return c, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (c *consumer) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *consumer) connect(ctx context.Context, address string) (err error) {
	c.disconnect()
	c.conn, err = new(net.Dialer).DialContext(ctx, "tcp", address)
	c.reader = bufio.NewReader(c.conn)
	return err
}

// call needs a flexible version of the request.
func (c *consumer) call(ctx context.Context, request kmsg.Request, response kmsg.Response) error {
	const headerBytes = 5 // a correlation id, and no tagged fields
	deadline, _ := ctx.Deadline()
	c.conn.SetDeadline(deadline)
	c.buffer = formatter.AppendRequest(c.buffer[:0], request, 1)
	if _, err := c.conn.Write(c.buffer); err != nil {
		return err
	}
	var size uint32
	if err := binary.Read(c.reader, binary.BigEndian, &size); err != nil {
		return err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.reader, frame); err != nil {
		return err
	}
	response.SetVersion(request.GetVersion())
	return response.ReadFrom(frame[headerBytes:])
}

func (c *consumer) findCoordinator(ctx context.Context) error {
	if err := c.connect(ctx, servers()[rand.Intn(len(servers()))]); err != nil {
		return err
	}
	var found kmsg.FindCoordinatorResponse
	request := kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: c.commit.Group}
	if err := c.call(ctx, &request, &found); err != nil {
		return err
	}
	if found.ErrorCode != 0 {
		return codeError(found.ErrorCode)
	}
	return c.connect(ctx, fmt.Sprintf("%s:%d", found.Host, found.Port))
}

func (c *consumer) partitions() (numbers []int32) {
	for _, partition := range c.commit.Topics[0].Partitions {
		numbers = append(numbers, partition.Partition)
	}
	return numbers
}

func (c *consumer) join(ctx context.Context) error {
	if err := c.findCoordinator(ctx); err != nil {
		return err
	}
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
	protocol := kmsg.JoinGroupRequestProtocol{Name: "range", Metadata: subscription.AppendTo(nil)}
	join := kmsg.JoinGroupRequest{Version: 6, Group: c.commit.Group, MemberID: c.commit.MemberID,
		SessionTimeoutMillis: int32(session.Milliseconds()), RebalanceTimeoutMillis: 60000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{protocol}}
	var joined kmsg.JoinGroupResponse
	if err := c.call(ctx, &join, &joined); err != nil {
		return err
	}
	c.commit.MemberID, c.commit.Generation = joined.MemberID, joined.Generation
	if joined.ErrorCode == memberIDRequired {
		return c.join(ctx)
	} else if joined.ErrorCode != 0 {
		return codeError(joined.ErrorCode)
	}
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: c.partitions()}}}
	sync := kmsg.SyncGroupRequest{Version: 4, Group: join.Group, Generation: joined.Generation,
		MemberID: joined.MemberID, GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{
			{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}}}
	var synced kmsg.SyncGroupResponse
	if err := c.call(ctx, &sync, &synced); err != nil {
		return err
	}
	return codeError(synced.ErrorCode)
}

func (c *consumer) save(ctx context.Context, offset int64) (err error) {
	defer func() {
		if err != nil {
			c.disconnect()
		}
	}()
	if c.conn == nil {
		if err := c.findCoordinator(ctx); err != nil {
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
	request := kmsg.OffsetFetchRequest{Version: 6, Group: c.commit.Group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: c.partitions()}}}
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

// A floorClient sends the same commits to floor_commit, which has no groups and serves no reads.
type floorClient struct{ consumer }

func newFloorClient(ctx context.Context, name string) (owner, error) {
	c := &floorClient{consumer{commit: commitRequest(name)}}
	c.commit.MemberID = fmt.Sprintf("load-%036d", 0) // as long as a real one
	return c, c.connect(ctx, servers()[0])
}

func (*floorClient) read(context.Context) ([]int64, error) { return nil, nil }
