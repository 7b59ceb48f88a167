package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	prefix       = "app/writes/"
	lastKey      = prefix + "last"
	leaseSeconds = 30
	writeEvery   = 100 * time.Millisecond
)

// No key is written twice, so the stored keys are also the events that a watcher must have seen.
type write struct {
	key      string
	revision int64
}

type instance struct {
	id      int
	timeout time.Duration
	client  *clientv3.Client
	lock    *concurrency.Mutex
	// Gets all events, once lastKey has arrived.
	watched      chan []write
	acknowledged []write
	failures     int
	// From a write's first attempt to its acknowledgement.
	longestWait time.Duration
}

func start(id int, timeout time.Duration) *instance {
	it := &instance{id: id, timeout: timeout, client: connect(), watched: make(chan []write, 1)}
	session := must(concurrency.NewSession(it.client, concurrency.WithTTL(leaseSeconds)))
	it.lock = concurrency.NewMutex(session, fmt.Sprint("app/locks/", id))
	check(it.lock.Lock(context.Background()))
	go it.watch(it.lock.Header().Revision, nil)
	go func() {
		<-session.Done()
		log.Fatalf("client %d lost its lease", id)
	}()
	return it
}

// The client resumes the watch on a new connection by itself. It may give up for one reason: an etcd
// member fails the new connection's login if its leader was killed. A Quoin member repeats that login.
func (it *instance) watch(from int64, seen []write) {
	for response := range it.client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
		if err := response.Err(); err != nil && err.Error() == "etcdserver: leader changed" && mayLoseLogin.Load() {
			log.Printf("client %d watches again: %v", it.id, err)
			it.watch(from, seen)
			return
		}
		check(response.Err())
		for _, event := range response.Events {
			seen = append(seen, write{string(event.Kv.Key), event.Kv.ModRevision})
			from = event.Kv.ModRevision + 1
			if string(event.Kv.Key) == lastKey {
				it.watched <- seen
				return
			}
		}
	}
	log.Fatalf("the watch of client %d ended", it.id)
}

func (it *instance) write(running context.Context) {
	for running.Err() == nil {
		begun := time.Now()
		var last error
		for err := it.attempt(); err != nil; err = it.attempt() {
			last = err
			it.failures++
			time.Sleep(writeEvery)
		}
		wait := time.Since(begun).Round(time.Millisecond)
		it.longestWait = max(it.longestWait, wait)
		if wait > time.Second || last != nil {
			log.Printf("client %d waited %v for a write; last error: %v", it.id, wait, last)
		}
		time.Sleep(writeEvery)
	}
}

func (it *instance) attempt() error {
	ctx, cancel := context.WithTimeout(context.Background(), it.timeout)
	defer cancel()
	key := fmt.Sprint(prefix, it.id, "/", len(it.acknowledged)+it.failures)
	response, err := it.client.Txn(ctx).If(it.lock.IsOwner()).Then(clientv3.OpPut(key, "")).Commit()
	if err != nil {
		return err
	}
	if !response.Succeeded {
		log.Fatalf("client %d lost its lock", it.id)
	}
	if response.Header.ClusterId != it.lock.Header().ClusterId {
		log.Fatalf("client %d reached another cluster, %x", it.id, response.Header.ClusterId)
	}
	it.acknowledged = append(it.acknowledged, write{key, response.Header.Revision})
	return nil
}

func (it *instance) verify(stored []write) {
	for _, acknowledged := range it.acknowledged {
		if !slices.Contains(stored, acknowledged) {
			log.Fatalf("the acknowledged write %v is lost", acknowledged)
		}
	}
	if seen := <-it.watched; !slices.Equal(seen, stored) {
		log.Fatalf("the %d events of client %d are not the %d stored writes", len(seen), it.id, len(stored))
	}
	fmt.Printf("client %d, with a timeout of %v: %d writes, %d failed attempts, longest wait %v\n",
		it.id, it.timeout, len(it.acknowledged), it.failures, it.longestWait)
}
