package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumers are the only members of their groups, by the group's name.
type consumers map[string]*consumer

// groupsLoad gives each client a group, and lets one admin client ask about all of them.
func groupsLoad(prepare func(consumers) request) load {
	clients := openClients()
	groups := consumers{}
	for _, c := range clients {
		groups[c.name] = c.owner.(*consumer)
	}
	return load{[]request{prepare(groups)}, func() { setUp(clients, (*client).finish) }}
}

// askAll sends each server its request at once, as Kafka's admin client does. Each response is
// passed to inspect, which returns how many groups it has. Together they must have all groups.
func askAll[R kmsg.Response](
	requests map[string]kmsg.Request, groups int, inspect func(R) (int, error)) request {
	var brokers []*broker
	for address := range requests {
		b := new(broker)
		check(b.connect(context.Background(), address))
		brokers = append(brokers, b)
	}
	return func(ctx context.Context) error {
		for _, b := range brokers {
			if err := b.send(ctx, requests[b.address]); err != nil {
				return err
			}
		}
		total := 0
		for _, b := range brokers {
			response := requests[b.address].ResponseKind().(R)
			if err := b.receive(requests[b.address], response); err != nil {
				return err
			}
			found, err := inspect(response)
			if err != nil {
				return err
			}
			total += found
		}
		if total != groups {
			return fmt.Errorf("the responses have %d of %d groups", total, groups)
		}
		return nil
	}
}

// listRequest asks every server, since a client cannot know which of them coordinate groups.
func listRequest(groups consumers) request {
	requests := map[string]kmsg.Request{}
	for _, address := range servers() {
		requests[address] = &kmsg.ListGroupsRequest{Version: 5}
	}
	return askAll(requests, len(groups), func(response *kmsg.ListGroupsResponse) (int, error) {
		for _, group := range response.Groups {
			if groups[group.Group] == nil {
				return 0, fmt.Errorf("the listing has the unknown group %s", group.Group)
			}
		}
		return len(response.Groups), codeError(response.ErrorCode)
	})
}

// describeRequest asks each coordinator once, for all of its groups.
func describeRequest(groups consumers) request {
	names := map[string][]string{}
	for name, c := range groups {
		names[c.address] = append(names[c.address], name)
	}
	requests := map[string]kmsg.Request{}
	for address := range names {
		requests[address] = &kmsg.DescribeGroupsRequest{Version: 5, Groups: names[address]}
	}
	return askAll(requests, len(groups), func(response *kmsg.DescribeGroupsResponse) (int, error) {
		for _, group := range response.Groups {
			if len(group.Members) != 1 || group.Members[0].MemberID != groups[group.Group].id {
				return 0, fmt.Errorf("a group is described without its member: %+v", group)
			}
		}
		return len(response.Groups), nil
	})
}
