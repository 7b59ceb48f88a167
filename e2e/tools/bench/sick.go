package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func init() {
	register("sick", workload{"-clients that each know all endpoints, with paced puts, a watch and a renewed lease; prints what they see", prepareSick})
}

const (
	sickPrefix = "/sick/"
	// sickPace keeps the rate far below what two cores can do, so only waiting lowers it.
	sickPace    = 40 * time.Millisecond
	sickTimeout = time.Second
	sickTTL     = 10
)

// sighting is one line of the output. bench/sick/figures.ts describes and judges them.
type sighting struct {
	Kind     string  `json:"kind"`
	Client   int     `json:"client"`
	AtMs     int64   `json:"atMs"`
	TookMs   float64 `json:"tookMs"`
	Revision int64   `json:"revision"`
	Error    string  `json:"error,omitempty"`
}

func report(s sighting) {
	s.AtMs = time.Now().UnixMilli()
	printLine(s)
}

// prepareSick obeys its input: the line "put" starts the puts, any other line pauses them, and the
// end of the input ends the run.
func prepareSick(ctx context.Context, b *bench) (*load, error) {
	clients := make([]*clientv3.Client, b.clients)
	for i := range clients {
		var err error
		if clients[i], err = connectToAll(ctx, b, b.endpoints); err != nil {
			return nil, err
		}
		if err = watchAndRenew(ctx, clients[i], i, keyOf(sickPrefix, i)); err != nil {
			return nil, err
		}
	}
	var isPutting atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			isPutting.Store(lines.Text() == "put")
		}
	}()
	drive := func(w *worker) {
		time.Sleep(sickPace * time.Duration(w.index) / time.Duration(b.clients))
		for pace := time.Tick(sickPace); !w.isOver(); <-pace {
			if !isPutting.Load() {
				continue
			}
			start, put := time.Now(), sighting{Kind: "put", Client: w.index}
			ctx, cancel := context.WithTimeout(context.Background(), sickTimeout)
			if r, err := clients[w.index].Put(ctx, keyOf(sickPrefix, w.index), b.value(w.random, b.valueSize)); err == nil {
				put.Revision = r.Header.Revision
			}
			cancel()
			put.TookMs = float64(time.Since(start).Microseconds()) / 1000
			report(put)
		}
	}
	report(sighting{Kind: "ready"})
	return &load{drive: drive, done: done}, nil
}

// connectToAll makes a client with etcd's defaults.
func connectToAll(ctx context.Context, b *bench, endpoints []string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: endpoints, TLS: b.tls, DialTimeout: 30 * time.Second, Logger: zap.NewNop()}
	if *password != "" {
		config.Username, config.Password = "root", *password
	}
	c, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	// A stream goes to a member that is connected already. Without these reads, most would go to the same.
	seen := map[uint64]bool{}
	for len(seen) < len(endpoints) {
		r, err := c.Get(ctx, sickPrefix)
		if err != nil {
			return nil, err
		}
		seen[r.Header.MemberId] = true
	}
	return c, nil
}

// watchAndRenew reports the events under the prefix, and the loss of a new lease, as those of client i.
func watchAndRenew(ctx context.Context, c *clientv3.Client, i int, prefix string) error {
	lease, err := c.Grant(ctx, sickTTL)
	if err != nil {
		return err
	}
	var events clientv3.WatchChan
	// etcd refuses a watch with a new token that the member has not applied yet.
	for attempt := 1; ; attempt++ {
		events = c.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		if r := <-events; r.Created && r.Err() == nil {
			break
		} else if attempt == 20 {
			return fmt.Errorf("the watch was not created: %w", r.Err())
		}
	}
	renewals, err := c.KeepAlive(context.Background(), lease.ID)
	if err != nil {
		return err
	}
	// The first answer shows that the stream is open.
	<-renewals
	go func() {
		for r := range events {
			for _, event := range r.Events {
				report(sighting{Kind: "event", Client: i, Revision: event.Kv.ModRevision})
			}
		}
	}()
	go func() {
		for range renewals {
		}
		report(sighting{Kind: "lost", Client: i})
	}()
	return nil
}
