// The clients of bench/noisy: a quiet one, an abuser and a crowd. Each prints the line "ready", and
// runs until its input ends.

package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
)

var (
	abuseName = flag.String("abuse", "", "abuse: one of the names in noisy.go")
	abusePace = flag.Duration("pace", 0, "abuse: the pause before each request")
	drainTime = flag.Duration("drain", 0, "abuse: how long requests may go on after the end of the input")
	logsIn    = flag.Bool("logins", false, "quiet: also log in once a second")
)

func init() {
	register("quiet", workload{"a put and a get 50 times a second, in an open loop; prints each", prepareQuiet})
	register("abuse", workload{"-clients requests of the kind -abuse at once, on the keys of fill", prepareAbuse})
	register("crowd", workload{"-clients that each send one small request a second", prepareCrowd})
}

const (
	quietPace    = 20 * time.Millisecond
	quietTimeout = 5 * time.Second
	listedKeys   = 20_000
	hotKey       = "/abuse/hot"
	hotWatchers  = 5000
	// largePutsMax bounds what the members store and log, whatever the duration.
	largePutsMax = 3000
)

var printing sync.Mutex

func printLine(line any) {
	printing.Lock()
	defer printing.Unlock()
	json.NewEncoder(os.Stdout).Encode(line)
}

// untilInputEnds also tells the benchmark that the load begins, and from which address.
func untilInputEnds(ctx context.Context, b *bench) (context.Context, error) {
	var own peer.Peer
	hello := &pb.RangeRequest{Key: []byte("bench-hello")}
	if _, err := pb.NewKVClient(b.connections[0].ActiveConnection()).Range(ctx, hello, grpc.Peer(&own)); err != nil {
		return nil, err
	}
	printLine(map[string]any{"kind": "ready", "address": own.LocalAddr.String()})
	return whileInputLasts(), nil
}

func whileInputLasts() context.Context {
	running, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	return running
}

// prepareQuiet times a request from when it was due, so a stall counts for each request that it delays.
func prepareQuiet(ctx context.Context, b *bench) (*load, error) {
	running, err := untilInputEnds(ctx, b)
	if err != nil {
		return nil, err
	}
	c := b.connections[0]
	drive := func(w *worker) {
		var requests sync.WaitGroup
		send := func(kind string, due time.Time, request func(context.Context) error) {
			requests.Go(func() {
				ctx, cancel := context.WithDeadline(context.Background(), due.Add(quietTimeout))
				defer cancel()
				line := map[string]any{"kind": kind, "dueMs": due.UnixMilli()}
				if err := request(ctx); err != nil {
					line["error"] = err.Error()
				}
				line["tookMs"] = float64(time.Since(due).Microseconds()) / 1000
				printLine(line)
			})
		}
		for n, due := 0, time.Now(); running.Err() == nil; n, due = n+1, due.Add(quietPace) {
			time.Sleep(time.Until(due))
			value, key := b.value(w.random, b.valueSize), keyOf(benchPrefix, w.random.IntN(b.keySpace))
			send("put", due, func(ctx context.Context) error { return errorOf(c.Put(ctx, "/quiet/key", value)) })
			send("get", due, func(ctx context.Context) error { return errorOf(c.Get(ctx, key)) })
			if *logsIn && n%int(time.Second/quietPace) == 0 {
				send("login", due, func(ctx context.Context) error { return errorOf(c.Authenticate(ctx, *user, *password)) })
			}
		}
		requests.Wait()
	}
	return &load{workers: 1, drive: drive, done: running.Done()}, nil
}

func errorOf[T any](_ T, err error) error { return err }

type abuse = func(ctx context.Context, c *clientv3.Client, w *worker) error

func abusesOf(b *bench) map[string]abuse {
	var largePuts atomic.Int64
	large := b.noise[:1<<20]
	putHot := func(ctx context.Context, c *clientv3.Client, w *worker) error {
		return errorOf(c.Put(ctx, hotKey, b.value(w.random, b.valueSize)))
	}
	return map[string]abuse{
		"lists": func(ctx context.Context, c *clientv3.Client, _ *worker) error {
			r, err := c.Get(ctx, keyOf(benchPrefix, 0), clientv3.WithRange(keyOf(benchPrefix, listedKeys)))
			if err == nil && len(r.Kvs) != listedKeys {
				return wrongf("a list of %d keys", len(r.Kvs))
			}
			return err
		},
		"sorts": func(ctx context.Context, c *clientv3.Client, _ *worker) error {
			byValue := clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend)
			return errorOf(c.Get(ctx, benchPrefix, clientv3.WithPrefix(), byValue, clientv3.WithLimit(10)))
		},
		"compares": func(ctx context.Context, c *clientv3.Client, _ *worker) error {
			all := clientv3.Compare(clientv3.Value(benchPrefix), "!=", "none").WithPrefix()
			r, err := c.Txn(ctx).If(all).Then(clientv3.OpPut("/abuse/compared", "")).Commit()
			if err == nil && !r.Succeeded {
				return wrongf("the comparison failed")
			}
			return err
		},
		"puts": func(ctx context.Context, c *clientv3.Client, w *worker) error {
			return errorOf(c.Put(ctx, keyOf("/abuse/small/", w.index), b.value(w.random, 100)))
		},
		"large": func(ctx context.Context, c *clientv3.Client, w *worker) error {
			if largePuts.Add(1) > largePutsMax {
				return errDone
			}
			return errorOf(c.Put(ctx, keyOf("/abuse/large/", w.index), large))
		},
		"hot":      putHot,
		"watchers": putHot,
		"logins": func(ctx context.Context, c *clientv3.Client, _ *worker) error {
			return errorOf(c.Authenticate(ctx, *user, *password))
		},
		"leases": func(ctx context.Context, c *clientv3.Client, _ *worker) error {
			return errorOf(c.Grant(ctx, 3600))
		},
	}
}

// prepareAbuse measures from the first request to the last answer. A fixed window would miss long
// requests that advance together.
func prepareAbuse(ctx context.Context, b *bench) (*load, error) {
	request, ok := abusesOf(b)[*abuseName]
	if !ok {
		return nil, fmt.Errorf("unknown abuse %q", *abuseName)
	}
	done := make(chan struct{})
	l := &load{done: done}
	if *abuseName == "watchers" {
		var events atomic.Int64
		for i, c := range b.connections {
			if err := watchHotKey(c, (hotWatchers+i)/len(b.connections), &events); err != nil {
				return nil, err
			}
		}
		l.ops = func() int { return int(events.Load() / hotWatchers) }
	}
	running, err := untilInputEnds(ctx, b)
	if err != nil {
		return nil, err
	}
	draining, giveUp := context.WithCancel(context.Background())
	l.close = giveUp
	context.AfterFunc(running, func() { time.AfterFunc(*drainTime, giveUp) })
	var ended atomic.Int64
	l.drive = func(w *worker) {
		w.loop(func(context.Context, *worker) (int, error) {
			time.Sleep(*abusePace)
			if running.Err() != nil {
				return 0, errDone
			}
			return 1, request(draining, b.connections[w.index%len(b.connections)], w)
		})
		if ended.Add(1) == int64(b.clients) {
			close(done)
		}
	}
	return l, nil
}

// watchHotKey opens the watchers on one stream, and counts their events from then on.
func watchHotKey(c *clientv3.Client, watchers int, events *atomic.Int64) error {
	stream, err := pb.NewWatchClient(c.ActiveConnection()).Watch(context.Background())
	if err != nil {
		return err
	}
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte(hotKey)}}
	go func() {
		// Recv reports why a send has failed.
		for range watchers {
			stream.Send(&pb.WatchRequest{RequestUnion: create})
		}
	}()
	for range watchers {
		if r, err := stream.Recv(); err != nil {
			return err
		} else if !r.Created || r.Canceled {
			return wrongf("a watcher was not created: %v", r)
		}
	}
	go func() {
		for r, err := stream.Recv(); err == nil; r, err = stream.Recv() {
			events.Add(int64(len(r.Events)))
		}
	}()
	return nil
}

// prepareCrowd makes every fifth request a put, and the others linearizable gets.
func prepareCrowd(ctx context.Context, b *bench) (*load, error) {
	running, err := untilInputEnds(ctx, b)
	if err != nil {
		return nil, err
	}
	drive := func(w *worker) {
		time.Sleep(time.Second * time.Duration(w.index) / time.Duration(b.clients))
		key := keyOf("/crowd/", w.index)
		for pace := time.Tick(time.Second); !w.isOver(); <-pace {
			w.once(func(ctx context.Context, w *worker) (int, error) {
				if w.random.IntN(5) == 0 {
					return 1, errorOf(w.kv.Put(ctx, key, b.value(w.random, b.valueSize)))
				}
				return 1, errorOf(w.kv.Get(ctx, key))
			})
		}
	}
	return &load{drive: drive, done: running.Done()}, nil
}
