// Command member is a franz-go group member with the client's defaults (../member.ts describes the protocol). COMMIT_MS must be "auto".
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	if len(os.Args) != 7 || os.Args[5] != "auto" {
		log.Fatal("usage: member BOOTSTRAP TOPIC GROUP NAME auto LAG_MS")
	}
	bootstrap, topic, group, name := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	lagMs, err := strconv.Atoi(os.Args[6])
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
			log.Print(err)
		}
	}()
	// The default balancer is cooperative, so the callbacks get only the changes.
	owned := map[int32]bool{}
	revoked := func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for _, partition := range topics[topic] {
			delete(owned, partition)
		}
	}
	assigned := func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for _, partition := range topics[topic] {
			owned[partition] = true
		}
		line := []any{"share"}
		for partition := range owned {
			line = append(line, partition)
		}
		fmt.Println(line...)
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ClientID(name),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(topic),
		kgo.OnPartitionsAssigned(assigned),
		kgo.OnPartitionsRevoked(revoked),
		kgo.OnPartitionsLost(revoked),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	for ctx.Err() == nil {
		newest := report(client.PollFetches(ctx))
		time.Sleep(time.Until(newest.Add(time.Duration(lagMs) * time.Millisecond)))
	}
}

// report prints a poll's errors and records, and returns the latest timestamp.
func report(fetches kgo.Fetches) (newest time.Time) {
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, context.Canceled) {
			fmt.Printf("failed poll %T %q\n", err, err)
		}
	})
	fetches.EachRecord(func(record *kgo.Record) {
		token, _, _ := strings.Cut(string(record.Value), "\n")
		fmt.Println("given", record.Partition, record.Offset, token)
		if record.Timestamp.After(newest) {
			newest = record.Timestamp
		}
	})
	return newest
}
