// A load generator on etcd's own Go client. It prints "measuring" and "over" around the measurement, and then
// "result OPERATIONS SECONDS MEDIAN_MICROSECONDS". Any failed call ends it with exit code 1.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	keyCount       = 20000
	maxConnections = 12
	prefix         = "/registry/pods/"
)

var (
	endpoint = flag.String("endpoint", "", "the leader's client URL")
	load     = flag.String("load", "", "fill, get, put or cas")
	callers  = flag.Int("callers", 1, "concurrent callers")
	duration = flag.Duration("duration", time.Second, "of the measurement; the warm-up takes a quarter more")
	seed     = flag.Int64("seed", 1, "of the order of keys")

	ctx       = context.Background()
	value     = strings.Repeat("v", 256)
	keys      [keyCount]string
	revisions [keyCount]int64
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func call(client *clientv3.Client, i int) {
	switch *load {
	case "get":
		response, err := client.Get(ctx, keys[i])
		check(err)
		if len(response.Kvs) != 1 || len(response.Kvs[0].Value) != len(value) {
			log.Fatalf("%s has no value", keys[i])
		}
	case "cas":
		// The transaction with which Kubernetes updates an object.
		response, err := client.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(keys[i]), "=", revisions[i])).
			Then(clientv3.OpPut(keys[i], value)).
			Else(clientv3.OpGet(keys[i])).
			Commit()
		check(err)
		if !response.Succeeded {
			log.Fatalf("%s was changed by another caller", keys[i])
		}
		revisions[i] = response.Header.Revision
	default:
		_, err := client.Put(ctx, keys[i], value)
		check(err)
	}
}

func main() {
	flag.Parse()
	for i := range keys {
		keys[i] = fmt.Sprintf("%snamespace-%03d/pod-%05d", prefix, i/100, i)
	}
	var clients []*clientv3.Client
	for len(clients) < *callers && len(clients) < maxConnections {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, DialTimeout: 10 * time.Second})
		check(err)
		clients = append(clients, client)
	}
	if *load == "cas" {
		all, err := clients[0].Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
		check(err)
		for i, kv := range all.Kvs {
			revisions[i] = kv.ModRevision
		}
	}

	var isMeasuring, isOver atomic.Bool
	var running sync.WaitGroup
	latencies := make([][]time.Duration, *callers)
	for caller := range latencies {
		running.Add(1)
		go func(caller int) {
			defer running.Done()
			client, random := clients[caller%len(clients)], rand.New(rand.NewSource(*seed<<20+int64(caller)))
			for i := caller; *load == "fill" && i < keyCount; i += *callers {
				call(client, i)
			}
			for *load != "fill" && !isOver.Load() {
				// Each caller has keys of its own, so that no transaction fails.
				began := time.Now()
				call(client, caller+*callers*random.Intn(keyCount / *callers))
				if isMeasuring.Load() && !isOver.Load() {
					latencies[caller] = append(latencies[caller], time.Since(began))
				}
			}
		}(caller)
	}
	if *load == "fill" {
		running.Wait()
		return
	}

	time.Sleep(*duration / 4)
	fmt.Println("measuring")
	began := time.Now()
	isMeasuring.Store(true)
	time.Sleep(*duration)
	isOver.Store(true)
	seconds := time.Since(began).Seconds()
	fmt.Println("over")
	running.Wait()

	var all []time.Duration
	for _, own := range latencies {
		all = append(all, own...)
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	fmt.Println("result", len(all), seconds, all[len(all)/2].Microseconds())
}
