package breadth

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// leaseTTL is long enough that no lease expires in a run.
const leaseTTL = 600

func (s *Stage) grant(ctx context.Context, count int) ([]clientv3.LeaseID, error) {
	ids := make([]clientv3.LeaseID, count)
	return ids, each(count, requestsAtOnce, func(i int) error {
		r, err := s.Grant(ctx, leaseTTL)
		if err != nil {
			return err
		}
		ids[i] = r.ID
		return expect("TTL", r.TTL, leaseTTL)
	})
}

func (s *Stage) revoke(ctx context.Context, ids []clientv3.LeaseID) error {
	return each(len(ids), requestsAtOnce, func(i int) error { return errorOf(s.Revoke(ctx, ids[i])) })
}

// leases last until the clean-up.
func (s *Stage) leases(ctx context.Context, count int) ([]clientv3.LeaseID, error) {
	ids, err := s.grant(ctx, count)
	s.later(func(ctx context.Context) error { return s.revoke(ctx, ids) })
	return ids, err
}

func grantAndRevoke(_ context.Context, s *Stage) (run, error) {
	return func(ctx context.Context) error {
		ids, err := s.grant(ctx, s.Size)
		if err != nil {
			return err
		}
		return s.revoke(ctx, ids)
	}, nil
}

func renewOnce(ctx context.Context, s *Stage) (run, error) {
	ids, err := s.leases(ctx, s.Size)
	return func(ctx context.Context) error {
		return each(s.Size, requestsAtOnce, func(i int) error {
			r, err := s.KeepAliveOnce(ctx, ids[i])
			if err != nil {
				return err
			}
			return expect("TTL", r.TTL, leaseTTL)
		})
	}, err
}

func timeToLive(ctx context.Context, s *Stage) (run, error) {
	ids, err := s.leases(ctx, 1)
	if err != nil {
		return nil, err
	}
	err = each(s.Size, requestsAtOnce, func(i int) error {
		return errorOf(s.Put(ctx, s.KeyOf("/leased/", i), "", clientv3.WithLease(ids[0])))
	})
	return func(ctx context.Context) error {
		r, err := s.TimeToLive(ctx, ids[0], clientv3.WithAttachedKeys())
		if err != nil {
			return err
		}
		return expect("keys", len(r.Keys), s.Size)
	}, err
}

func listLeases(ctx context.Context, s *Stage) (run, error) {
	return func(ctx context.Context) error {
		r, err := s.Leases(ctx)
		if err != nil {
			return err
		}
		return expect("leases", len(r.Leases), s.Size)
	}, errorOf(s.leases(ctx, s.Size))
}
