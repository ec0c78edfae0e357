// Command recipe times the queue of etcd's recipes, for bench/queue. Each worker has a client of its own, and adds a job for each that
// it takes. It prints the number of jobs and the seconds that they took.
package main

import (
	"flag"
	"fmt"
	"log"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

// A slow queue gets more time than was asked for, until it has done a few jobs.
const (
	jobsMin = 5
	timeMax = 30 * time.Second
)

func main() {
	endpoints := flag.String("endpoints", "", "the servers, separated by commas")
	name := flag.String("queue", "", "the prefix of its keys")
	workers := flag.Int("workers", 1, "the number of clients")
	warmUp := flag.Duration("warm-up", 0, "the time before jobs count")
	length := flag.Duration("time", time.Second, "the time in which they count")
	flag.Parse()

	var done atomic.Int64
	for range *workers {
		client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")})
		if err != nil {
			log.Fatal(err)
		}
		go work(recipe.NewQueue(client, *name), &done)
	}
	time.Sleep(*warmUp)
	before, start := done.Load(), time.Now()
	time.Sleep(*length)
	for done.Load()-before < jobsMin && time.Since(start) < timeMax {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println(done.Load()-before, time.Since(start).Seconds())
}

// An overloaded server refuses some calls. The worker then asks again.
func work(queue *recipe.Queue, done *atomic.Int64) {
	for {
		if value, err := queue.Dequeue(); err == nil && queue.Enqueue(value) == nil {
			done.Add(1)
		}
	}
}
