// Command churn runs a large group of the consumer protocol (KIP-848), one franz-go client per member, on a topic that has one
// partition per member. Usage: churn BOOTSTRAP TOPIC MEMBERS
//
// It does one step for each line of input, and answers with a line of JSON:
//
//	join             all members join
//	leave            one member leaves
//	rejoin           it comes back
//	restart SECONDS  one member in ten is restarted per minute
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const settleTimeout = 5 * time.Minute

type member struct {
	client    *kgo.Client
	started   time.Time
	firstRead chan time.Duration
	// Guarded by group.lock.
	owned     int
	isLeaving bool
}

type group struct {
	bootstrap, topic string
	members          []*member

	lock   sync.Mutex
	owners map[int32]*member
	// Counts the times that a member that stays lost its last partition.
	paused int
}

func main() {
	count, err := strconv.Atoi(os.Args[3])
	check(err)
	g := &group{bootstrap: os.Args[1], topic: os.Args[2], members: make([]*member, count), owners: map[int32]*member{}}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var figures map[string]float64
		var seconds int
		if _, err := fmt.Sscanf(lines.Text(), "restart %d", &seconds); err == nil {
			figures = g.restart(seconds)
		} else {
			figures = map[string]func() map[string]float64{"join": g.join, "leave": g.leave, "rejoin": g.rejoin}[lines.Text()]()
		}
		check(json.NewEncoder(os.Stdout).Encode(figures))
	}
}

func (g *group) join() map[string]float64 {
	producer, err := kgo.NewClient(kgo.SeedBrokers(g.bootstrap), kgo.DisableClientMetrics(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(err)
	var records []*kgo.Record
	for i := range g.members {
		records = append(records, &kgo.Record{Topic: g.topic, Partition: int32(i), Value: []byte("x")})
	}
	check(producer.ProduceSync(context.Background(), records...).FirstErr())
	producer.Close()
	started := time.Now()
	for i := range g.members {
		g.members[i] = g.start()
	}
	g.settle(g.members)
	return map[string]float64{"joinMs": milliseconds(time.Since(started))}
}

func (g *group) leave() map[string]float64 {
	started := time.Now()
	g.stop(g.members[0])
	g.settle(g.members[1:])
	return map[string]float64{"rebalanceMs": milliseconds(time.Since(started))}
}

func (g *group) rejoin() map[string]float64 {
	g.members[0] = g.start()
	g.settle(g.members)
	return map[string]float64{}
}

// restart reports how long a restarted member takes to read, counting those that started while a partition was free.
func (g *group) restart(seconds int) map[string]float64 {
	g.lock.Lock()
	g.paused = 0
	g.lock.Unlock()
	interval := 10 * time.Minute / time.Duration(len(g.members))
	var restarted []*member
	var foundFree []bool
	for i := 0; time.Duration(i)*interval < time.Duration(seconds)*time.Second; i++ {
		next := time.After(interval)
		g.stop(g.members[i])
		g.lock.Lock()
		foundFree = append(foundFree, len(g.owners) < len(g.members))
		g.lock.Unlock()
		g.members[i] = g.start()
		restarted = append(restarted, g.members[i])
		<-next
	}
	g.settle(g.members)
	var waits []float64
	for i, m := range restarted {
		if wait := <-m.firstRead; foundFree[i] {
			waits = append(waits, milliseconds(wait))
		}
	}
	slices.Sort(waits)
	g.lock.Lock()
	defer g.lock.Unlock()
	return map[string]float64{"firstReadP50Ms": waits[len(waits)/2], "firstReadMaxMs": waits[len(waits)-1], "pausedMembers": float64(g.paused)}
}

func (g *group) start() *member {
	m := &member{started: time.Now(), firstRead: make(chan time.Duration, 1)}
	assigned := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		g.assign(m, partitions[g.topic])
	}
	revoked := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		g.revoke(m, partitions[g.topic])
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(g.bootstrap), kgo.DisableClientMetrics(),
		kgo.ConsumerGroup("churn"), kgo.ConsumeTopics(g.topic), kgo.ServerSideBalancer(), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(assigned), kgo.OnPartitionsRevoked(revoked), kgo.OnPartitionsLost(revoked),
	)
	check(err)
	m.client = client
	go func() {
		for hasRead := false; ; {
			fetches := client.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			if !hasRead && fetches.NumRecords() > 0 {
				hasRead = true
				m.firstRead <- time.Since(m.started)
			}
		}
	}()
	return m
}

func (g *group) stop(m *member) {
	g.lock.Lock()
	m.isLeaving = true
	g.lock.Unlock()
	m.client.Close()
}

func (g *group) assign(m *member, partitions []int32) {
	g.lock.Lock()
	defer g.lock.Unlock()
	for _, partition := range partitions {
		if g.owners[partition] != nil {
			log.Fatalf("partition %d has two owners", partition)
		}
		g.owners[partition] = m
		m.owned++
	}
}

func (g *group) revoke(m *member, partitions []int32) {
	g.lock.Lock()
	defer g.lock.Unlock()
	for _, partition := range partitions {
		if g.owners[partition] != m {
			continue
		}
		delete(g.owners, partition)
		if m.owned--; m.owned == 0 && !m.isLeaving {
			g.paused++
		}
	}
}

// settle waits until every partition has an owner and each of these members has a partition.
func (g *group) settle(members []*member) {
	for deadline := time.Now().Add(settleTimeout); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		g.lock.Lock()
		isSettled := len(g.owners) == len(g.members) && !slices.ContainsFunc(members, func(m *member) bool { return m.owned == 0 })
		g.lock.Unlock()
		if isSettled {
			return
		}
	}
	log.Fatal("the group did not settle")
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
