// Package rostertest has a [FakeShard] for unit tests of work functions, a [FakeWorker] for those
// of code that holds shards, and a real Roster for other tests: see [Start].
package rostertest

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"roster"
)

// Throwaway is a running `rosterd --throwaway`, with its addresses and a client.
type Throwaway struct {
	Workers, Admin, Kafka string
	Client                *roster.Client
}

// Start runs $ROSTERD, or rosterd from the PATH. It ends with the test, however that ends.
func Start(t testing.TB) *Throwaway {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal("rosterd --throwaway: ", err)
		}
	}
	program := os.Getenv("ROSTERD")
	if program == "" {
		program = "rosterd"
	}
	command := exec.Command(program, "--throwaway")
	command.Stderr = os.Stderr
	input, err := command.StdinPipe()
	must(err)
	output, err := command.StdoutPipe()
	must(err)
	must(command.Start())
	t.Cleanup(func() {
		must(input.Close())
		must(command.Wait())
	})
	node := new(Throwaway)
	must(json.NewDecoder(output).Decode(node))
	node.Client, err = roster.NewClient(roster.Config{Nodes: []string{node.Workers}})
	must(err)
	t.Cleanup(node.Client.Close)
	return node
}

// Expire ends a member's session now, without regard to its lease. Client.Owner names the member.
func (t *Throwaway) Expire(ctx context.Context, memberID string) error {
	return t.Client.Call(ctx, "POST", "/v1/expire/"+memberID, nil, nil)
}
