package main

import (
	"log"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"roster.test/clients/program"
)

func transactOnce(producer sarama.SyncProducer, args map[string]string, number int) error {
	if err := producer.BeginTxn(); err != nil {
		log.Fatal(err)
	}
	name, topic := args["transactional_id"], args["topic"]
	partitions, _ := strconv.Atoi(args["partitions"])
	var records []*sarama.ProducerMessage
	for partition := range partitions {
		records = append(records, &sarama.ProducerMessage{
			Topic:     topic,
			Partition: int32(partition),
			Key:       sarama.StringEncoder(name),
			Value:     sarama.StringEncoder(strconv.Itoa(number)),
		})
	}
	if err := producer.SendMessages(records); err != nil {
		return err
	}
	offsets := map[string][]*sarama.PartitionOffsetMetadata{topic: {{Offset: int64(number)}}}
	if err := producer.AddOffsetsToTxn(offsets, name); err != nil {
		return err
	}
	return producer.CommitTxn()
}

// transact runs a transactional producer, and does not return.
func transact(args map[string]string) {
	config := connectionConfig(args)
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = args["transactional_id"]
	producer, err := sarama.NewSyncProducer(strings.Split(args["bootstrap"], ","), config)
	if err != nil {
		log.Fatal(err)
	}
	for number := 0; ; number++ {
		if err := transactOnce(producer, args, number); err != nil {
			program.ReportError(err)
			if err := producer.AbortTxn(); err != nil {
				log.Fatal(err)
			}
		} else {
			program.Emit("transacted", program.Fields{"number": number})
		}
		time.Sleep(time.Second)
	}
}
