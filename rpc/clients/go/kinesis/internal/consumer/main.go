// Consumer is for the tests. See tests/integration/streams/programs/consumer.py.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"

	"roster"
	"roster/kinesis"
	"roster/kinesis/internal/testhttp"
)

func process(_ context.Context, record kinesis.Record) error {
	if failAt, isSet := os.LookupEnv("FAIL_AT"); isSet && string(record.Data) == failAt {
		return errors.New("this record fails")
	}
	recordMs, _ := strconv.Atoi(os.Getenv("RECORD_MS")) // 0 if it is not set
	time.Sleep(time.Duration(recordMs) * time.Millisecond)
	return json.NewEncoder(os.Stdout).Encode(map[string]any{
		"stream":          record.Stream,
		"shard":           record.Shard.Name(),
		"key":             record.PartitionKey,
		"data":            hex.EncodeToString(record.Data),
		"sequence_number": record.SequenceNumber,
		"index":           record.SubSequenceNumber,
	})
}

func main() {
	nodes, group, streams, start := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	awsConfig, err := config.LoadDefaultConfig(ctx)
	check(err)
	awsConfig.HTTPClient = testhttp.Client{}
	_, isRaw := os.LookupEnv("RAW")
	var readers []*kinesis.Reader
	for _, stream := range strings.Split(streams, ",") {
		options := kinesis.Config{AWS: awsConfig, Stream: stream, DisableDeaggregation: isRaw}
		reader, err := kinesis.NewReader(ctx, options)
		check(err)
		readers = append(readers, reader)
	}
	client, err := roster.NewClient(roster.Config{Nodes: strings.Split(nodes, ",")})
	check(err)
	worker, err := kinesis.NewWorker(client, group, readers, process)
	check(err)
	worker.StartFrom = roster.StartFrom(start)
	check(worker.Run(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
