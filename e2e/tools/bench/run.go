package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Result is the line bench prints. Latencies are of operations that ended in the window, unless
// the workload times something else (expiry).
type Result struct {
	Workload  string  `json:"workload"`
	Clients   int     `json:"clients"`
	Conns     int     `json:"conns"`
	ValueSize int     `json:"valueSize"`
	KeySpace  int     `json:"keySpace"`
	Ops       int     `json:"ops"`
	Items     int64   `json:"items,omitempty"` // keys or events those operations held
	Errors    int64   `json:"errors"`
	LastError string  `json:"lastError,omitempty"`
	Seconds   float64 `json:"seconds"`
	Rate      float64 `json:"rate"` // operations per second
	P50Ms     float64 `json:"p50Ms"`
	P99Ms     float64 `json:"p99Ms"`
	P999Ms    float64 `json:"p999Ms"`
	MaxMs     float64 `json:"maxMs"`
	CPUMicros float64 `json:"cpuMicrosPerOp,omitempty"` // servers' user + system time
	OwnMicros float64 `json:"ownCpuMicrosPerOp"`        // the load generator's own time
	CPUShare  float64 `json:"cpuShare,omitempty"`       // CPUs the servers had in use
	DiskBytes float64 `json:"deviceBytesPerOp,omitempty"`
	RSSBytes  int64   `json:"rssBytes,omitempty"`  // of the servers, at the end of the window
	PeakBytes int64   `json:"peakBytes,omitempty"` // sum of their high-water marks
	// StolenShare is the part of all processors' time that the hypervisor gave to other machines.
	StolenShare float64 `json:"stolenShare"`
	// Extra is what only this workload measures.
	Extra map[string]float64 `json:"extra,omitempty"`
}

// bench is what a workload is prepared with.
type bench struct {
	options
	connections []*clientv3.Client
	routes      []route
	tls         *tls.Config
	phase       atomic.Int32
	began       time.Time // of the window; set before the phase says measuring
	noise       string
}

// phase of the run as the workers see it.
const (
	warming = iota
	measuring
	over
)

// worker is one client; it belongs to one goroutine.
type worker struct {
	bench *bench
	index int
	route
	random    *rand.Rand
	latencies []time.Duration
	items     int64
	errors    int64
	lastError error
	written   int64 // the revision of its last Kubernetes write
}

// errDone ends a worker that has nothing left to do.
var errDone = errors.New("done")

// wrongAnswer is an answer that a correct server does not give.
type wrongAnswer struct{ text string }

func (e *wrongAnswer) Error() string { return "wrong answer: " + e.text }

func wrongf(format string, args ...any) error { return &wrongAnswer{fmt.Sprintf(format, args...)} }

func (w *worker) isOver() bool { return w.bench.phase.Load() == over }

// answered counts an operation that began at start when it ends inside the window. It may have begun
// before the window. Otherwise slow operations would be undercounted.
func (w *worker) answered(start time.Time, items int) {
	if w.bench.phase.Load() == measuring {
		w.latencies = append(w.latencies, time.Since(start))
		w.items += int64(items)
	}
}

func (w *worker) failed(err error) {
	var wrong *wrongAnswer
	if w.lastError == nil || errors.As(err, &wrong) {
		w.lastError = err
	}
	w.errors++
}

type operation = func(ctx context.Context, w *worker) (items int, err error)

// loop repeats the operation until the window is over.
func (w *worker) loop(op operation) {
	for !w.isOver() && w.once(op) {
	}
}

// once is false when there is nothing left to do.
func (w *worker) once(op operation) bool { return w.onceSince(time.Now(), op) }

func (w *worker) onceSince(start time.Time, op operation) bool {
	ctx, cancel := context.Background(), func() {}
	if !*isLight {
		ctx, cancel = context.WithTimeout(ctx, 30*time.Second)
	}
	items, err := op(ctx, w)
	cancel()
	switch {
	case err == errDone:
		return false
	case err == nil:
		w.answered(start, items)
	default:
		w.failed(err)
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

func run(o options) (*Result, error) {
	chosen, ok := workloads[o.workload]
	if !ok {
		return nil, fmt.Errorf("unknown workload %q; -help names them", o.workload)
	}
	b := &bench{options: o, noise: noise(o.seed, o.valueSize)}
	if err := b.dial(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute+o.warmup+o.duration)
	defer cancel()
	load, err := chosen.prepare(ctx, b)
	if err != nil {
		return nil, fmt.Errorf("prepare %s: %w", o.workload, err)
	}
	if load.workers == 0 {
		load.workers = o.clients
	}
	workers, seconds, before, after := b.measure(load)
	for _, w := range workers {
		var wrong *wrongAnswer
		if errors.As(w.lastError, &wrong) {
			return nil, wrong
		}
	}
	if load.verify != nil {
		if err := load.verify(ctx); err != nil {
			return nil, err
		}
	}
	if load.close != nil {
		load.close()
	}
	for _, c := range b.connections {
		c.Close()
	}
	result := summarize(o, load, workers, seconds, before, after)
	if load.extra != nil {
		result.Extra = load.extra()
	}
	return result, nil
}

// measure runs the workers through warm-up and window.
func (b *bench) measure(load *load) (workers []*worker, seconds float64, before, after usage) {
	drive := load.drive
	if drive == nil {
		drive = func(w *worker) { w.loop(load.op) }
	}
	for i := range load.workers {
		workers = append(workers, &worker{bench: b, index: i, route: b.routes[i%len(b.routes)], random: rand.New(rand.NewPCG(b.seed, uint64(i)))})
	}
	pass := load.pass
	if load.op != nil && len(workers) == 1 {
		// The window of one closed loop begins and ends with an operation, however long that takes.
		pass = func(workers []*worker, length time.Duration) {
			for began := time.Now(); workers[0].once(load.op) && time.Since(began) < length; {
			}
		}
	}
	if pass != nil {
		seconds, before, after = b.measurePass(workers, pass)
		return workers, seconds, before, after
	}
	var wg sync.WaitGroup
	for _, w := range workers {
		wg.Go(func() { drive(w) })
	}
	if load.begin.IsZero() {
		time.Sleep(b.warmup)
	} else {
		time.Sleep(time.Until(load.begin))
	}
	before = b.usage()
	b.began = time.Now()
	b.phase.Store(measuring)
	if load.done == nil {
		time.Sleep(b.duration)
	} else {
		<-load.done
	}
	b.phase.Store(over)
	after = b.usage()
	seconds = time.Since(b.began).Seconds()
	wg.Wait()
	return workers, seconds, before, after
}

func (b *bench) measurePass(workers []*worker, pass func([]*worker, time.Duration)) (seconds float64, before, after usage) {
	if b.warmup > 0 {
		pass(workers, b.warmup)
	}
	before = b.usage()
	b.began = time.Now()
	b.phase.Store(measuring)
	pass(workers, b.duration)
	seconds = time.Since(b.began).Seconds()
	after = b.usage()
	b.phase.Store(over)
	return seconds, before, after
}

func summarize(o options, load *load, workers []*worker, seconds float64, before, after usage) *Result {
	r := &Result{Workload: o.workload, Clients: o.clients, Conns: o.conns, ValueSize: o.valueSize, KeySpace: o.keySpace, Seconds: seconds}
	var all []time.Duration
	for _, w := range workers {
		all = append(all, w.latencies...)
		r.Errors += w.errors
		r.Items += w.items
		if w.lastError != nil {
			r.LastError = w.lastError.Error()
		}
	}
	slices.Sort(all)
	r.Ops = len(all)
	if load.ops != nil {
		r.Ops = load.ops()
	}
	r.Rate = float64(r.Ops) / seconds
	r.StolenShare = float64(after.stolen-before.stolen) / float64(max(1, after.ticks-before.ticks))
	r.P50Ms, r.P99Ms = quantile(all, 0.5), quantile(all, 0.99)
	r.P999Ms, r.MaxMs = quantile(all, 0.999), quantile(all, 1)
	spent := after.cpu - before.cpu
	r.CPUShare = spent.Seconds() / seconds
	r.RSSBytes, r.PeakBytes = after.rss, after.peak
	if r.Ops == 0 {
		return r
	}
	ops := float64(r.Ops)
	r.OwnMicros = float64((after.own - before.own).Microseconds()) / ops
	r.CPUMicros = float64(spent.Microseconds()) / ops
	r.DiskBytes = float64(after.wrote-before.wrote) / ops
	return r
}

// quantile of sorted times, in milliseconds.
func quantile(sorted []time.Duration, q float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return float64(sorted[min(len(sorted)-1, int(q*float64(len(sorted))))].Microseconds()) / 1000
}
