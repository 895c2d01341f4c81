package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A member belongs to a classic group, in Kafka or in Roster.
type member struct {
	broker
	group      string
	topic      string
	partitions int // of the topic
	id         string
	generation int32
	joins      int
	assigned   []int32
	groupSize  int // in this generation
}

// register connects, and gets a member id.
func (m *member) register(ctx context.Context) error {
	for { // Kafka creates and loads its offsets topic on demand
		err := m.connectToCoordinator(ctx, m.group)
		if err == nil {
			err = m.join(ctx)
		}
		if errors.Is(err, memberIDRequired) {
			return nil
		} else if ctx.Err() != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// join returns when the member has its assignment. Its subscription differs from the previous one,
// so that it always causes a rebalance.
func (m *member) join(ctx context.Context) error {
	m.joins++
	subscription := kmsg.ConsumerMemberMetadata{
		Topics: []string{m.topic}, UserData: []byte(strconv.Itoa(m.joins))}
	protocol := kmsg.JoinGroupRequestProtocol{Name: "range", Metadata: subscription.AppendTo(nil)}
	request := kmsg.JoinGroupRequest{Version: 6, Group: m.group, MemberID: m.id,
		SessionTimeoutMillis: int32(session.Milliseconds()), RebalanceTimeoutMillis: 60000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{protocol}}
	var response kmsg.JoinGroupResponse
	if err := m.call(ctx, &request, &response); err != nil {
		return err
	}
	m.id, m.generation = response.MemberID, response.Generation
	if response.ErrorCode != 0 {
		return codeError(response.ErrorCode)
	}
	return m.sync(ctx, m.assign(response.Members))
}

// assign deals out the partitions, and tells everyone the group's size. Only the group's leader
// gets any members.
func (m *member) assign(
	members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment) {
	for i, other := range members {
		share := kmsg.ConsumerMemberAssignmentTopic{Topic: m.topic}
		for partition := i; partition < m.partitions; partition += len(members) {
			share.Partitions = append(share.Partitions, int32(partition))
		}
		assignment := kmsg.ConsumerMemberAssignment{
			Topics:   []kmsg.ConsumerMemberAssignmentTopic{share},
			UserData: []byte(strconv.Itoa(len(members)))}
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{
			MemberID: other.MemberID, MemberAssignment: assignment.AppendTo(nil)})
	}
	return all
}

func (m *member) sync(ctx context.Context, all []kmsg.SyncGroupRequestGroupAssignment) (err error) {
	request := kmsg.SyncGroupRequest{
		Version: 4, Group: m.group, Generation: m.generation, MemberID: m.id, GroupAssignment: all}
	var response kmsg.SyncGroupResponse
	if err := m.call(ctx, &request, &response); err != nil {
		return err
	}
	if response.ErrorCode != 0 {
		return codeError(response.ErrorCode)
	}
	var assignment kmsg.ConsumerMemberAssignment
	if err := assignment.ReadFrom(response.MemberAssignment); err != nil {
		return err
	}
	m.assigned = assignment.Topics[0].Partitions
	m.groupSize, err = strconv.Atoi(string(assignment.UserData))
	return err
}

// deleteGroup removes all members, whose ids these must be, and then the group.
func (m *member) deleteGroup(ctx context.Context, ids ...string) error {
	leave := kmsg.LeaveGroupRequest{Version: 4, Group: m.group}
	for _, id := range ids {
		leave.Members = append(leave.Members, kmsg.LeaveGroupRequestMember{MemberID: id})
	}
	var left kmsg.LeaveGroupResponse
	if err := m.call(ctx, &leave, &left); err != nil {
		return err
	}
	var deleted kmsg.DeleteGroupsResponse
	request := kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{m.group}}
	if err := m.call(ctx, &request, &deleted); err != nil {
		return err
	}
	return errors.Join(codeError(left.ErrorCode), codeError(deleted.Groups[0].ErrorCode))
}
