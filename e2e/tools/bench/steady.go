// The clients of bench/bad-days. They print the line "ready" when they watch and renew. Their requests
// begin with the first line of the input, and end with the input.

package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	steadyKinds   = flag.String("kinds", "all,one,http", "steady: each of these kinds gets one client for each endpoint")
	steadyPuts    = flag.Int("puts", 5, "steady: each client's puts a second")
	steadyGets    = flag.Int("gets", 5, "steady: each client's linearizable gets a second")
	steadyTimeout = flag.Duration("timeout", 5*time.Second, "steady: of a request")
)

func init() {
	register("steady", workload{"clients of several -kinds at a fixed rate, with a watch and a renewed lease; prints what they see", prepareSteady})
}

type steadyClient interface {
	put(ctx context.Context, key, value string) (revision int64, err error)
	get(ctx context.Context, key string) error
}

type goClient struct{ *clientv3.Client }

func (c goClient) put(ctx context.Context, key, value string) (int64, error) {
	r, err := c.Put(ctx, key, value)
	if err != nil {
		return 0, err
	}
	return r.Header.Revision, nil
}

func (c goClient) get(ctx context.Context, key string) error { return errorOf(c.Get(ctx, key)) }

// newSteadyClient opens the watch and the renewals of client i at endpoint i. If the balancer chose, a
// member in trouble would have all streams in one run, and none in the next.
func newSteadyClient(ctx context.Context, b *bench, kind string, i int, prefix string) (steadyClient, error) {
	if kind == "http" {
		return newGatewayClient(ctx, b, i, prefix)
	}
	if kind != "all" && kind != "one" {
		return nil, fmt.Errorf("-kinds: %q is none of all, one and http", kind)
	}
	c, err := connectToAll(ctx, b, []string{b.endpoint(i)})
	if err != nil {
		return nil, err
	}
	if err := watchAndRenew(ctx, c, i, prefix); err != nil {
		return nil, err
	}
	if kind == "all" {
		c.SetEndpoints(b.endpoints...)
	}
	return goClient{c}, nil
}

// prepareSteady lets each client watch the keys of all clients of its kind. So a watch can be stale
// while the client's own puts fail.
func prepareSteady(ctx context.Context, b *bench) (*load, error) {
	var clients []steadyClient
	var keys []string
	for kind := range strings.SplitSeq(*steadyKinds, ",") {
		prefix := "/steady/" + kind + "/"
		for i := range b.endpoints {
			c, err := newSteadyClient(ctx, b, kind, len(clients), prefix)
			if err != nil {
				return nil, err
			}
			clients, keys = append(clients, c), append(keys, keyOf(prefix, i))
		}
	}
	report(sighting{Kind: "ready"})
	bufio.NewScanner(os.Stdin).Scan()
	running := whileInputLasts()
	drive := func(w *worker) {
		c, key, value := clients[w.index], keys[w.index], b.value(w.random, b.valueSize)
		var requests sync.WaitGroup
		// repeat waits for no answer, and times a request from when it was due.
		repeat := func(kind string, perSecond int, request func(context.Context) (int64, error)) {
			if perSecond == 0 {
				return
			}
			pace := time.Second / time.Duration(perSecond)
			first := time.Now().Add(pace * time.Duration(w.index) / time.Duration(len(clients)))
			for due := first; running.Err() == nil; due = due.Add(pace) {
				time.Sleep(time.Until(due))
				requests.Go(func() {
					ctx, cancel := context.WithDeadline(context.Background(), due.Add(*steadyTimeout))
					defer cancel()
					revision, err := request(ctx)
					s := sighting{Kind: kind, Client: w.index, Revision: revision, TookMs: float64(time.Since(due).Milliseconds())}
					if err != nil {
						s.Error = err.Error()
					}
					report(s)
				})
			}
		}
		requests.Go(func() {
			repeat("get", *steadyGets, func(ctx context.Context) (int64, error) { return 0, c.get(ctx, key) })
		})
		repeat("put", *steadyPuts, func(ctx context.Context) (int64, error) { return c.put(ctx, key, value) })
		requests.Wait()
	}
	return &load{workers: len(clients), drive: drive, done: running.Done()}, nil
}
