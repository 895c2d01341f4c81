// Command lock is the worker of ../../handover.py that holds etcd's lock. A lock has no offset, so
// it stores less than Roster's workers do. The revision at which it gets the lock serves as its
// owner epoch.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"roster.test/compare/workers/event"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client, err := etcd.New(etcd.Config{Endpoints: os.Args[1:2]})
	if err != nil {
		log.Fatal(err)
	}
	session, err := concurrency.NewSession(client)
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close()
	mutex := concurrency.NewMutex(session, os.Args[2])
	if err := mutex.Lock(ctx); err != nil {
		log.Fatal(err)
	}
	event.Print("start", mutex.Header().Revision, 0)
	<-ctx.Done()
	event.Print("end", mutex.Header().Revision, 0)
	if err := mutex.Unlock(context.Background()); err != nil {
		log.Fatal(err)
	}
}
