// Command worker is a franz-go group member that reports what it does. See ../workers.ts for the arguments and events.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const work = 100 * time.Millisecond

var statuses = map[string]kgo.AckStatus{"ACCEPT": kgo.AckAccept, "RELEASE": kgo.AckRelease, "REJECT": kgo.AckReject}

func main() {
	protocol, bootstrap, topic, group := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
			log.Print(err)
		}
	}()
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ConsumeTopics(topic),
		kgo.DisableClientMetrics(),
		kgo.FetchMaxWait(500 * time.Millisecond),
	}
	if protocol == "share" {
		share(ctx, group, options)
	} else {
		consume(ctx, group, options)
	}
}

func report(event string, partition int32, offset int64) {
	fmt.Printf("%d %s %d %d\n", time.Now().UnixMilli(), event, partition, offset)
}

func reporter(event string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for _, partitions := range topics {
			for _, partition := range partitions {
				report(event, partition, -1)
			}
		}
	}
}

func open(options []kgo.Opt, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, more...)...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func poll(ctx context.Context, client *kgo.Client) []*kgo.Record {
	fetches := client.PollFetches(ctx)
	fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
	records := fetches.Records()
	for _, record := range records {
		report("read", record.Partition, record.Offset)
	}
	return records
}

func consume(ctx context.Context, group string, options []kgo.Opt) {
	client := open(options,
		kgo.ConsumerGroup(group),
		kgo.ServerSideBalancer(),
		kgo.AutoCommitInterval(500*time.Millisecond),
		kgo.OnPartitionsAssigned(reporter("assigned")),
		kgo.OnPartitionsRevoked(reporter("revoked")),
		kgo.OnPartitionsLost(reporter("revoked")),
	)
	defer client.Close()
	for ctx.Err() == nil {
		poll(ctx, client)
	}
}

func verdictOf(record *kgo.Record) kgo.AckStatus {
	if string(record.Value) != "RETRY" {
		return statuses[string(record.Value)]
	}
	if record.DeliveryCount() == 1 {
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func share(ctx context.Context, group string, options []kgo.Opt) {
	// The acknowledgements of one poll may go out in several requests. A partition's are confirmed if all of those succeeded.
	var lock sync.Mutex
	confirmed := map[int32]bool{}
	client := open(options, kgo.ShareGroup(group), kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
		lock.Lock()
		defer lock.Unlock()
		for _, result := range results {
			before, seen := confirmed[result.Partition]
			confirmed[result.Partition] = result.Err == nil && (before || !seen)
		}
	}))
	defer client.Close()
	for ctx.Err() == nil {
		records := poll(ctx, client)
		time.Sleep(work)
		for _, record := range records {
			if verdictOf(record) == kgo.AckAccept {
				report("accepting", record.Partition, record.Offset)
			}
			record.Ack(verdictOf(record))
		}
		if err := client.FlushAcks(ctx); err != nil {
			log.Print(err)
			return
		}
		lock.Lock()
		for _, record := range records {
			if verdictOf(record) == kgo.AckAccept && confirmed[record.Partition] {
				report("accepted", record.Partition, record.Offset)
			}
		}
		clear(confirmed)
		lock.Unlock()
	}
}
