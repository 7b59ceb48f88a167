package breadth

import (
	"cmp"
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// request has no input of its own. Its size is the number that are sent at once.
type request = func(ctx context.Context, s *Stage) error

func atOnce(send request) prepare {
	return func(_ context.Context, s *Stage) (run, error) {
		return func(ctx context.Context) error {
			return each(s.Size, s.Size, func(int) error { return send(ctx, s) })
		}, nil
	}
}

// status uses the client's connection. etcd's client would open a new one for each call.
func status(ctx context.Context, s *Stage) error {
	maintenance := clientv3.NewMaintenanceFromMaintenanceClient(clientv3.RetryMaintenanceClient(s.Client, s.ActiveConnection()), s.Client)
	r, err := maintenance.Status(ctx, s.Endpoint)
	if err != nil {
		return err
	}
	return expect("leader", r.Leader, r.Header.MemberId)
}

func members(ctx context.Context, s *Stage) error {
	r, err := s.MemberList(ctx)
	if err != nil {
		return err
	}
	return expect("members", len(r.Members), 1)
}

func connect(ctx context.Context, s *Stage) error {
	c, err := s.dial("", "")
	if err != nil {
		return err
	}
	defer c.Close()
	return errorOf(c.Get(ctx, putKey))
}

func hash(ctx context.Context, s *Stage) (run, error) {
	if _, err := s.store(ctx); err != nil {
		return nil, err
	}
	first, err := s.HashKV(ctx, s.Endpoint, 0)
	return func(ctx context.Context) error {
		r, err := s.HashKV(ctx, s.Endpoint, 0)
		if err != nil {
			return err
		}
		return expect("hash", r.Hash, first.Hash)
	}, err
}

// defragmentEmptied has work to do only in its first run.
func defragmentEmptied(ctx context.Context, s *Stage) (run, error) {
	keys, err := s.store(ctx)
	if err != nil {
		return nil, err
	}
	// Both programs keep what the compacted revision itself has deleted, so a put follows the delete.
	err = errorOf(s.Delete(ctx, keys.prefix, clientv3.WithPrefix()))
	last, putErr := s.Put(ctx, putKey, "")
	if err = cmp.Or(err, putErr); err != nil {
		return nil, err
	}
	s.later(func(ctx context.Context) error {
		r, err := s.Status(ctx, s.Endpoint)
		if err != nil {
			return err
		}
		return expect("the store is below 1 MiB", r.DbSize < 1<<20, true)
	})
	return func(ctx context.Context) error { return errorOf(s.Defragment(ctx, s.Endpoint)) },
		errorOf(s.Compact(ctx, last.Header.Revision, clientv3.WithCompactPhysical()))
}
