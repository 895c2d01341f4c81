package main

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// After this many heartbeats of each member, all partitions have reached their owners.
const settlingRounds = 4

func (s *side) describeClassic() kmsg.DescribeGroupsResponseGroup {
	request := &kmsg.DescribeGroupsRequest{Groups: []string{s.group}}
	return s.roundTrip(request).(*kmsg.DescribeGroupsResponse).Groups[0]
}

func (s *side) describeAssigned() kmsg.ConsumerGroupDescribeResponseGroup {
	request := &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{s.group}}
	return s.roundTrip(request).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
}

func (s *side) outline() fields {
	if group := s.describeAssigned(); group.ErrorCode == 0 {
		return fields{"kind": "consumer", "members": fmt.Sprint(len(group.Members))}
	}
	return fields{"kind": "classic", "state": s.describeClassic().State}
}

// compareOutlines shows at once if equal responses have left the groups in different states.
func (q *sequence) compareOutlines(c *call) {
	if c.key == kmsg.LeaveGroup && q.wasAssigned {
		q.sides[roster].letGo()
	}
	if c.key == kmsg.LeaveGroup || c.key == kmsg.OffsetCommit ||
		c.key == kmsg.JoinGroup && c.results[kafka]["ErrorCode"] != "0" ||
		c.key == kmsg.ConsumerGroupHeartbeat && (q.isMixed || c.results[kafka]["ErrorCode"] != "0") {
		q.evaluate(c, [2]fields{q.sides[kafka].outline(), q.sides[roster].outline()})
	}
}

// letGo lets the members that an operator has removed give up their partitions, which Roster
// waits for.
func (s *side) letGo() {
	for _, member := range s.describeAssigned().Members {
		if member.MemberEpoch == -1 {
			s.roundTrip(s.plainHeartbeat(&client{memberID: member.MemberID, epoch: -1}))
		}
	}
}

// present has the client of each member of the new protocol, and -1 for any other member.
func (q *sequence) present() []int {
	var present []int
	for _, member := range q.sides[kafka].describeAssigned().Members {
		present = append(present, slices.IndexFunc(q.sides[kafka].clients, func(c *client) bool {
			return c.isNew && c.memberID == member.MemberID && c.epoch == member.MemberEpoch
		}))
	}
	return present
}

// compareOwners lets a group of the new protocol come to rest. The assignors may choose other
// owners, but the clients of both sides must have the same partitions in all.
func (q *sequence) compareOwners() {
	present := q.present()
	if q.isOver || present == nil || slices.Contains(present, -1) {
		return // a member without a client never gives up anything
	}
	slices.Sort(present)
	for _, who := range slices.Repeat(present, settlingRounds) {
		q.call(who, func(s *side, c *client) kmsg.Request { return s.plainHeartbeat(c) })
	}
	var found [2]fields
	for i, s := range q.sides {
		found[i] = fields{"partitions at rest": fmt.Sprint(s.partitionsOf(present))}
	}
	q.evaluate(q.completed[len(q.completed)-1], found)
}

func (s *side) partitionsOf(clients []int) (all []string) {
	for _, who := range clients {
		for _, topic := range s.clients[who].owned {
			for _, partition := range topic.Partitions {
				all = append(all, fmt.Sprint(s.topicName(topic.TopicID), partition))
			}
		}
	}
	slices.Sort(all)
	return all
}

// clear deletes the group, so that ListGroups stays cheap.
func (q *sequence) clear() {
	for i, s := range q.sides {
		leave := &kmsg.LeaveGroupRequest{Version: 3, Group: s.group}
		for _, m := range s.describeClassic().Members {
			leave.Members = append(leave.Members, kmsg.LeaveGroupRequestMember{MemberID: m.MemberID})
		}
		for _, m := range s.describeAssigned().Members {
			leave.Members = append(leave.Members, kmsg.LeaveGroupRequestMember{MemberID: m.MemberID})
		}
		s.roundTrip(leave)
		if i == roster {
			s.letGo()
		}
		s.roundTrip(&kmsg.DeleteGroupsRequest{Groups: []string{s.group}})
		for _, c := range q.waiting {
			s.giveLink(c.links[i])
		}
	}
}
