// Command copy copies a topic exactly once with franz-go, and aborts every fifth transaction on purpose.
//
// Usage: copy BOOTSTRAP INPUT OUTPUT TRANSACTIONAL_ID
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.ConsumeTopics(os.Args[2]),
		kgo.DefaultProduceTopic(os.Args[3]),
		kgo.TransactionalID(os.Args[4]),
		kgo.ConsumerGroup("copy"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.SessionTimeout(10*time.Second),
		kgo.HeartbeatInterval(time.Second),
		// A node that is killed right after it accepted a connection is not a sign of missing SASL settings.
		kgo.AlwaysRetryEOF(),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	// Fences the previous instance now. Otherwise its pending offsets would hold up the group until its transaction times out.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		log.Print("initializing: ", err)
	}
	for number := 0; ; number++ {
		fetches := session.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print("consuming: ", err) })
		if err := session.Begin(); err != nil {
			log.Fatal(err)
		}
		var copies []*kgo.Record
		fetches.EachRecord(func(record *kgo.Record) {
			copies = append(copies, kgo.KeySliceRecord(record.Key, record.Value))
		})
		failure := session.ProduceSync(ctx, copies...).FirstErr()
		if failure != nil {
			log.Print("aborting: ", failure)
		}
		time.Sleep(100 * time.Millisecond) // so that most kills hit an open transaction
		if _, err := session.End(ctx, kgo.TransactionEndTry(failure == nil && number%5 != 0)); err != nil {
			log.Fatal(err)
		}
	}
}
