package breadth

import (
	"cmp"
	"context"
	"strconv"
	"sync/atomic"

	"go.etcd.io/etcd/client/v3/concurrency"
)

const lockName = "/lock"

// acquire waits for a lock or a leadership, and returns the step that gives it up.
type acquire = func(ctx context.Context, s *Stage, session *concurrency.Session) (release run, err error)

// contend lets Size sessions acquire and release at once. It fails if two hold at the same time.
func contend(acquire acquire) prepare {
	return func(ctx context.Context, s *Stage) (run, error) {
		ids, err := s.leases(ctx, s.Size)
		sessions := make([]*concurrency.Session, s.Size)
		for i := 0; i < s.Size && err == nil; i++ {
			sessions[i], err = concurrency.NewSession(s.Client, concurrency.WithLease(ids[i]))
		}
		var holders atomic.Int32
		return func(ctx context.Context) error {
			return each(s.Size, s.Size, func(i int) error {
				release, err := acquire(ctx, s, sessions[i])
				if err != nil {
					return err
				}
				// The request gives a second holder the time to show.
				err = cmp.Or(expect("holders", holders.Add(1), 1), errorOf(s.Get(ctx, lockName)))
				holders.Add(-1)
				return cmp.Or(err, release(ctx))
			})
		}, err
	}
}

func mutex(ctx context.Context, _ *Stage, session *concurrency.Session) (run, error) {
	m := concurrency.NewMutex(session, lockName)
	return m.Unlock, m.Lock(ctx)
}

func election(ctx context.Context, _ *Stage, session *concurrency.Session) (run, error) {
	e := concurrency.NewElection(session, lockName)
	return e.Resign, e.Campaign(ctx, "candidate")
}

// acquireByJSON calls a method of the gateway, and later passes one field of its answer to another.
func (s *Stage) acquireByJSON(ctx context.Context, session *concurrency.Session, method, field, release string) (run, error) {
	lease := strconv.FormatInt(int64(session.Lease()), 10)
	answer, err := s.call(ctx, method, object{"name": []byte(lockName), "lease": lease})
	return func(ctx context.Context) error {
		return errorOf(s.call(ctx, release, object{field: answer[field]}))
	}, err
}

func jsonLock(ctx context.Context, s *Stage, session *concurrency.Session) (run, error) {
	return s.acquireByJSON(ctx, session, "lock/lock", "key", "lock/unlock")
}

func jsonElection(ctx context.Context, s *Stage, session *concurrency.Session) (run, error) {
	return s.acquireByJSON(ctx, session, "election/campaign", "leader", "election/resign")
}
