package main

import (
	"context"
	"log"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"roster.test/clients/program"
)

// transactOnce commits no offset, because the library does that only for a member of a group.
func transactOnce(client *kgo.Client, args map[string]string, number int) error {
	if err := client.BeginTransaction(); err != nil {
		log.Fatal(err)
	}
	partitions, _ := strconv.Atoi(args["partitions"])
	var records []*kgo.Record
	for partition := range partitions {
		record := kgo.KeyStringRecord(args["transactional_id"], strconv.Itoa(number))
		record.Partition = int32(partition)
		records = append(records, record)
	}
	if err := client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(context.Background(), kgo.TryCommit)
}

// transact runs a transactional producer, and does not return.
func transact(args map[string]string) {
	options := append(connectionOptions(args),
		kgo.TransactionalID(args["transactional_id"]),
		kgo.DefaultProduceTopic(args["topic"]),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	for number := 0; ; number++ {
		if err := transactOnce(client, args, number); err != nil {
			program.ReportError(err)
			if err := client.EndTransaction(context.Background(), kgo.TryAbort); err != nil {
				log.Fatal(err)
			}
		} else {
			program.Emit("transacted", program.Fields{"number": number})
		}
		time.Sleep(time.Second)
	}
}
