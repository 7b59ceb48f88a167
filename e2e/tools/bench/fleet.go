package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

var (
	agentCount = flag.Int("agents", 1000, "fleet: how many, each with a connection of its own")
	linkMbit   = flag.Float64("mbit", 200, "fleet: the rate of the link that all agents read through; 0: no limit")
)

func init() {
	register("fleetlists", workload{"-agents connect, list 60 kB to 900 kB and watch, all at once", prepareFleet((*fleet).lists)})
	register("fleetsilent", workload{"-agents watch, and stop reading while -key-space keys are written", prepareFleet((*fleet).silent)})
	register("fleetput", workload{"one put of 1 MiB reaches -agents watchers", prepareFleet((*fleet).largePut)})
}

const (
	routePrefix, configPrefix = "/fleet/routes/", "/fleet/config/"
	routeBytes                = 1000
	fewestRoutes, mostRoutes  = 60, 900
	// returningAgents is how many silent agents read again. Events for all would take minutes to decode.
	returningAgents = 5
	fleetWriters    = 200
	fleetPatience   = 5 * time.Minute
)

// fleet runs one scene. An operation is an agent that has got everything on its first connection.
type fleet struct {
	b      *bench
	ctx    context.Context
	agents []*agent
	link   link
}

type agent struct {
	*worker
	client                 *clientv3.Client
	events                 clientv3.WatchChan
	conn                   atomic.Pointer[agentConn]
	wasAnswered, wasCutOff atomic.Bool
	// isDeaf holds the reads of its connection back, until hears is closed.
	isDeaf atomic.Bool
	hears  chan struct{}
	err    error
}

// link hands out the time of a line, in the order in which it is asked for.
type link struct {
	sync.Mutex
	freeAt time.Time
}

func (l *link) carry(bytes int) {
	if *linkMbit == 0 {
		return
	}
	l.Lock()
	if now := time.Now(); l.freeAt.Before(now) {
		l.freeAt = now
	}
	l.freeAt = l.freeAt.Add(time.Duration(float64(8*bytes) / *linkMbit * float64(time.Microsecond)))
	until := l.freeAt
	l.Unlock()
	time.Sleep(time.Until(until))
}

type agentConn struct {
	net.Conn
	agent     *agent
	link      *link
	hasCalled atomic.Bool
}

func (c *agentConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil && !errors.Is(err, net.ErrClosed) && c.hasCalled.Load() {
		c.agent.wasCutOff.Store(true)
	}
	if c.agent.isDeaf.Load() {
		<-c.agent.hears
	}
	c.link.carry(n)
	return n, err
}

func prepareFleet(scene func(*fleet) error) func(context.Context, *bench) (*load, error) {
	return func(ctx context.Context, b *bench) (*load, error) {
		route := func(*rand.Rand, int) string { return strings.Repeat("r", routeBytes) }
		if err := b.fillWith(ctx, routePrefix, mostRoutes, routeBytes, route); err != nil {
			return nil, err
		}
		var failure error
		pass := func(workers []*worker, _ time.Duration) {
			ctx, cancel := context.WithTimeout(context.Background(), fleetPatience)
			defer cancel()
			f := &fleet{b: b, ctx: ctx}
			for _, w := range workers[:*agentCount] {
				f.agents = append(f.agents, &agent{worker: w, hears: make(chan struct{})})
			}
			start := time.Now()
			failure = scene(f)
			for _, a := range f.agents {
				if a.err == nil && a.wasCutOff.Load() {
					a.err = errors.New("its connection was closed")
				}
				if a.err != nil {
					a.failed(a.err)
				} else {
					a.answered(start, 1)
				}
			}
		}
		verify := func(context.Context) error { return failure }
		return &load{workers: max(1, *agentCount), pass: pass, verify: verify}, nil
	}
}

// each runs a step for all agents at once, except those that have failed.
func each(agents []*agent, step func(a *agent) error) {
	var wg sync.WaitGroup
	for _, a := range agents {
		if a.err == nil {
			wg.Go(func() { a.err = step(a) })
		}
	}
	wg.Wait()
}

func (f *fleet) connect(a *agent) (err error) {
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		a.conn.Store(&agentConn{Conn: conn, agent: a, link: &f.link})
		return a.conn.Load(), nil
	}
	a.client, err = clientv3.New(clientv3.Config{
		Endpoints: []string{f.b.endpoint(a.index)}, TLS: f.b.tls, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial), grpc.WithStatsHandler(a)},
	})
	return err
}

func (f *fleet) watch(a *agent) error {
	a.events = a.client.Watch(f.ctx, configPrefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	if r := <-a.events; !r.Created || r.Err() != nil {
		return fmt.Errorf("its watch was not created: %v", errors.Join(r.Err(), f.ctx.Err()))
	}
	return nil
}

func (f *fleet) connectAndWatch(a *agent) error {
	if err := f.connect(a); err != nil {
		return err
	}
	return f.watch(a)
}

// expect takes the events of count revisions that end with last. They must come once and in order.
func (a *agent) expect(count int, last int64, valueBytes int) error {
	for next := last - int64(count) + 1; next <= last; {
		r, isOpen := <-a.events
		if !isOpen || r.Err() != nil {
			return fmt.Errorf("its watch has ended: %v", r.Err())
		}
		for _, event := range r.Events {
			if event.Kv.ModRevision != next || len(event.Kv.Value) != valueBytes {
				return wrongf("an event of revision %d with %d bytes, want revision %d", event.Kv.ModRevision, len(event.Kv.Value), next)
			}
			next++
		}
	}
	return nil
}

// announce puts one value, and waits until every agent has it.
func (f *fleet) announce(valueBytes int) error {
	put, err := f.b.connections[0].Put(f.ctx, configPrefix+"all", strings.Repeat("x", valueBytes))
	if err == nil {
		each(f.agents, func(a *agent) error { return a.expect(1, put.Header.Revision, valueBytes) })
	}
	return err
}

func (f *fleet) lists() error {
	each(f.agents, func(a *agent) error {
		if err := f.connect(a); err != nil {
			return err
		}
		routes := fewestRoutes + a.random.IntN(mostRoutes-fewestRoutes+1)
		r, err := a.client.Get(f.ctx, routePrefix, clientv3.WithPrefix(), clientv3.WithLimit(int64(routes)))
		if err != nil {
			return err
		}
		if len(r.Kvs) != routes {
			return wrongf("a list has %d keys, want %d", len(r.Kvs), routes)
		}
		return f.watch(a)
	})
	return f.announce(100)
}

func (f *fleet) largePut() error {
	each(f.agents, f.connectAndWatch)
	return f.announce(1 << 20)
}

func (f *fleet) silent() error {
	each(f.agents, f.connectAndWatch)
	for _, a := range f.agents {
		a.isDeaf.Store(true)
	}
	writer, value := f.b.connections[0], strings.Repeat("x", f.b.valueSize)
	errs := make([]error, fleetWriters)
	var wg sync.WaitGroup
	for i := range fleetWriters {
		wg.Go(func() {
			for n := i; n < f.b.keySpace && errs[i] == nil; n += fleetWriters {
				_, errs[i] = writer.Put(f.ctx, fmt.Sprint(configPrefix, n), value)
			}
		})
	}
	wg.Wait()
	now, err := writer.Get(f.ctx, configPrefix)
	if err = cmp.Or(append(errs, err)...); err != nil {
		return err
	}
	each(f.agents[:min(returningAgents, len(f.agents))], func(a *agent) error {
		close(a.hears)
		return a.expect(f.b.keySpace, now.Header.Revision, f.b.valueSize)
	})
	return nil
}

// HandleRPC notices the first call and the first answer.
func (a *agent) HandleRPC(_ context.Context, event stats.RPCStats) {
	switch event.(type) {
	case *stats.OutHeader:
		a.conn.Load().hasCalled.Store(true)
	case *stats.InHeader:
		a.wasAnswered.Store(true)
	}
}

// HandleConn notices a new connection. etcd's client hides a lost one by trying again.
// Before the first answer, only Read can tell who has closed: at the deadline of its dial, gRPC may
// close a connection by itself, and still begin a call on it.
func (a *agent) HandleConn(_ context.Context, event stats.ConnStats) {
	if _, isBegin := event.(*stats.ConnBegin); isBegin && a.wasAnswered.Load() {
		a.wasCutOff.Store(true)
	}
}

func (*agent) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*agent) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
