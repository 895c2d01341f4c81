package roster_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"roster"
)

func TestAClientNeedsANode(t *testing.T) {
	_, err := roster.NewClient(roster.Config{})
	expectMatch(t, err, "at least one node")
}

func TestALeaderThatFailsIsNotAskedAgainAtOnce(t *testing.T) {
	asked := new(transcript)
	leader := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(asked, "leader ")
		w.WriteHeader(503)
	})
	other := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if asked.String() == "" {
			w.Header().Set("Location", leader+"/v1/")
			w.WriteHeader(307)
		}
		fmt.Fprint(asked, "other ")
		fmt.Fprint(w, `{"error_code": 41}`)
	})

	// The list has each node once, however it was spelt.
	client := newClient(t, roster.Config{}, other, strings.TrimPrefix(leader, "http://"))
	expect(t, client.Call(background, "GET", "/v1/", nil, nil), nil)
	expect(t, asked.String(), "other leader other ")
}

func TestAProxys200CreatesAndListsNothing(t *testing.T) {
	node, _ := start(t)
	foreign := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	client := newClient(t, roster.Config{}, foreign, node.Workers)
	expect(t, client.CreateShards(background, "bots", "eve"), nil)
	expectBots(t, newClient(t, roster.Config{}, foreign, node.Workers), "alice", "bob", "eve")
}

func TestAProxys200DeletesNothing(t *testing.T) {
	node, _ := start(t)
	foreign := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	client := newClient(t, roster.Config{}, foreign, node.Workers)
	expect(t, client.Call(background, "DELETE", "/v1/topics/bots/shards/bob", nil, nil), nil)
	expectBots(t, node.Client, "alice")
}

func TestOwnersAreLookedUpAndWatched(t *testing.T) {
	node, worker := start(t)
	worker.Address = "here:80"
	stop := run(t, worker)
	until(func() bool { return len(worker.Shards()) == 2 })
	owner, err := node.Client.Owner(background, group, "bots/alice")
	expect(t, err, nil)
	expect(t, owner.Address, "here:80")

	ctx, cancel := context.WithCancel(background)
	err = node.Client.Watch(ctx, group, func(owners map[string]roster.Owner) {
		if _, hasBob := owners["bots/bob"]; hasBob {
			expect(t, node.Client.DeleteShards(ctx, "bots", "bob"), nil)
			return
		}
		expect(t, owners, map[string]roster.Owner{"bots/alice": owner})
		cancel()
	})
	expectError(t, err, context.Canceled)

	stop()
	_, err = node.Client.Owner(background, group, "bots/alice")
	expectError(t, err, roster.ErrNoOwner)
}

func TestAWatchFollowsItsGroupToAClusterWithLowerVersions(t *testing.T) {
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	older, _ := start(t)
	joinByHand(t, older.Client, "to:80")

	addresses := make(chan string, 2)
	t.Run("the newer cluster ends with this subtest", func(t *testing.T) {
		newer, _ := start(t)
		joinByHand(t, newer.Client, "from:80")
		client := newClient(t, roster.Config{}, newer.Workers, older.Workers)
		go client.Watch(ctx, group, func(owners map[string]roster.Owner) {
			addresses <- owners["bots/alice"].Address
		})
		expect(t, <-addresses, "from:80")
	})
	expect(t, <-addresses, "to:80")
}
