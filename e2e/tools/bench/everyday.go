// The clients of bench/everyday: Kubernetes writes at a fixed rate, or in bursts.

package main

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	pacedRate   = flag.Float64("rate", 50, "paced: writes a second; with 0, the clients only watch")
	pacedEvery  = flag.Int64("compact-every", 0, "paced: after so many writes, compact those before them, as kube-apiserver does")
	burstCount  = flag.Int("bursts", 4, "bursts: how many")
	burstWrites = flag.Int("writes", 5000, "bursts: the writes of each")
	burstRest   = flag.Duration("rest", 0, "bursts: the pause before each")
	compacts    = flag.Bool("compact", false, "bursts: after each, compact the revisions before it")
)

func init() {
	register("paced", workload{"k8s at a fixed -rate, with a watcher on each connection; timed from when a write was due", preparePaced})
	register("bursts", workload{"k8s in -bursts of so many -writes", prepareBursts})
}

// send gives each request to a free worker when it is due, and returns after the last answer. The wait
// for a worker counts as the request's time, so a stall counts for every request that it delays.
func send(workers []*worker, count int, dueOf func(i int) time.Time, request func(w *worker, due time.Time)) {
	free := make(chan *worker, len(workers))
	for _, w := range workers {
		free <- w
	}
	var requests sync.WaitGroup
	for i := range count {
		due := dueOf(i)
		// time.Sleep wakes up to a millisecond late, which is as long as a write takes.
		for left := time.Until(due); left > 0; left = time.Until(due) {
			pause := syscall.NsecToTimespec(int64(left))
			syscall.Nanosleep(&pause, nil)
		}
		w := <-free
		requests.Go(func() {
			request(w, due)
			free <- w
		})
	}
	requests.Wait()
}

type arrival struct {
	revision int64
	at       time.Time
}

// watchObjects watches as kube-apiserver does. The channel holds the arrivals of `room` events.
func watchObjects(ctx context.Context, c *clientv3.Client, from int64, room int) <-chan arrival {
	arrivals := make(chan arrival, room)
	responses := c.Watch(ctx, objectPrefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(from))
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				arrivals <- arrival{event.Kv.ModRevision, time.Now()}
			}
		}
	}()
	return arrivals
}

func (b *bench) revision(ctx context.Context) (int64, error) {
	r, err := b.connections[0].Get(ctx, objectPrefix)
	if err != nil {
		return 0, err
	}
	return r.Header.Revision, nil
}

func preparePaced(ctx context.Context, b *bench) (*load, error) {
	updates, err := prepareUpdate(ctx, b)
	if err != nil {
		return nil, err
	}
	before, err := b.revision(ctx)
	if err != nil {
		return nil, err
	}
	writesIn := func(length time.Duration) int { return int(*pacedRate * length.Seconds()) }
	var watches []<-chan arrival
	for _, c := range b.connections {
		watches = append(watches, watchObjects(ctx, c, before+1, writesIn(b.warmup+b.duration)))
	}
	var dueByRevision sync.Map // of the window's writes
	random := rand.New(rand.NewPCG(b.seed, 0))
	pass := func(workers []*worker, length time.Duration) {
		began := time.Now()
		// At even distances, the writes would always meet a server's timers, or never.
		dueOf := func(i int) time.Time {
			return began.Add(time.Duration((float64(i) + random.Float64()) / *pacedRate * float64(time.Second)))
		}
		send(workers, writesIn(length), dueOf, func(w *worker, due time.Time) {
			w.written = 0
			w.onceSince(due, updates.op)
			if b.phase.Load() == measuring {
				dueByRevision.Store(w.written, due)
			}
			if every, done := *pacedEvery, w.written-before; every > 0 && done > every && done%every == 0 {
				if _, err := b.connections[0].Compact(ctx, w.written-every); err != nil {
					w.failed(err)
				}
			}
		})
		time.Sleep(length - time.Since(began))
	}
	var delays []time.Duration
	verify := func(ctx context.Context) error {
		last, err := b.revision(ctx)
		if err != nil {
			return err
		}
		for _, arrivals := range watches {
			for revision := before + 1; revision <= last; revision++ {
				select {
				case got := <-arrivals:
					if got.revision != revision {
						return wrongf("a watcher got revision %d, want %d", got.revision, revision)
					}
					if due, ok := dueByRevision.Load(revision); ok {
						delays = append(delays, got.at.Sub(due.(time.Time)))
					}
				case <-time.After(fanPatience):
					return wrongf("revision %d was not delivered within %v", revision, fanPatience)
				}
			}
		}
		return updates.verify(ctx)
	}
	extra := func() map[string]float64 {
		slices.Sort(delays)
		return map[string]float64{"eventP99Ms": quantile(delays, 0.99)}
	}
	return &load{pass: pass, verify: verify, extra: extra}, nil
}

// prepareBursts keeps its connections through the rests. All writes of a burst are due at its beginning.
func prepareBursts(ctx context.Context, b *bench) (*load, error) {
	updates, err := prepareUpdate(ctx, b)
	if err != nil {
		return nil, err
	}
	var cpu time.Duration // without the rests
	var highestRSS int64
	pass := func(workers []*worker, _ time.Duration) {
		cpu, highestRSS = 0, 0
		for range *burstCount {
			revision, err := b.revision(ctx)
			time.Sleep(*burstRest)
			before, began := b.usage(), time.Now()
			send(workers, *burstWrites, func(int) time.Time { return began }, func(w *worker, due time.Time) {
				w.onceSince(due, updates.op)
			})
			if err == nil && *compacts {
				_, err = b.connections[0].Compact(ctx, revision, clientv3.WithCompactPhysical())
			}
			if err != nil {
				workers[0].failed(err)
			}
			after := b.usage()
			cpu, highestRSS = cpu+after.cpu-before.cpu, max(highestRSS, after.rss)
		}
	}
	extra := func() map[string]float64 {
		writes := float64(max(1, *burstCount**burstWrites))
		return map[string]float64{"burstCpuMicrosPerOp": float64(cpu.Microseconds()) / writes, "highestRssBytes": float64(highestRSS)}
	}
	return &load{pass: pass, verify: updates.verify, extra: extra}, nil
}
