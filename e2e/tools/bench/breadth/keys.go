package breadth

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// query is a kind of range over the stored keys, with the check of its answer.
type query struct {
	options []clientv3.OpOption
	keys    int
	// check is optional. It gets an answer with the right number of keys.
	check func(r *clientv3.GetResponse) error
}

func options(all ...clientv3.OpOption) []clientv3.OpOption { return all }

func ranged(queryOf func(s *Stage, keys *stored) query) prepare {
	return func(ctx context.Context, s *Stage) (run, error) {
		keys, err := s.store(ctx)
		if err != nil {
			return nil, err
		}
		q := queryOf(s, keys)
		all := append(options(clientv3.WithPrefix()), q.options...)
		return func(ctx context.Context) error {
			r, err := s.Get(ctx, keys.prefix, all...)
			if err == nil {
				err = expect("keys", len(r.Kvs), q.keys)
			}
			if err == nil && q.check != nil {
				err = q.check(r)
			}
			return err
		}, nil
	}
}

func (keys *stored) hasAll(valueBytes int) func(*clientv3.GetResponse) error {
	return func(r *clientv3.GetResponse) error {
		isSame := func(got, want *mvccpb.KeyValue) bool {
			return string(got.Key) == string(want.Key) && len(got.Value) == valueBytes
		}
		return expect("the keys and their values' sizes match", slices.EqualFunc(r.Kvs, keys.kvs, isSame), true)
	}
}

// middle is the revision at which half of the keys were written, and the number of keys at it.
func (keys *stored) middle() (revision int64, count int) {
	revision = keys.revisions[len(keys.revisions)/2]
	count, _ = slices.BinarySearch(keys.revisions, revision+1)
	return revision, count
}

func (keys *stored) newest() int64 { return keys.revisions[len(keys.revisions)-1] }

func hasCount(want int) func(*clientv3.GetResponse) error {
	return func(r *clientv3.GetResponse) error { return expect("count", r.Count, int64(want)) }
}

func hasRevision(want int64) func(*clientv3.GetResponse) error {
	return func(r *clientv3.GetResponse) error { return expect("revision", r.Kvs[0].ModRevision, want) }
}

func list(s *Stage, keys *stored) query { return query{nil, s.Size, keys.hasAll(s.ValueBytes)} }

func keysOnly(s *Stage, keys *stored) query {
	return query{options(clientv3.WithKeysOnly()), s.Size, keys.hasAll(0)}
}

func count(s *Stage, _ *stored) query {
	return query{options(clientv3.WithCountOnly()), 0, hasCount(s.Size)}
}

func oldCount(_ *Stage, keys *stored) query {
	revision, count := keys.middle()
	return query{options(clientv3.WithCountOnly(), clientv3.WithRev(revision)), 0, hasCount(count)}
}

func oldPage(_ *Stage, keys *stored) query {
	const limit = 500
	revision, count := keys.middle()
	return query{options(clientv3.WithLimit(limit), clientv3.WithRev(revision)), min(limit, count), hasCount(count)}
}

func lastKey(s *Stage, keys *stored) query {
	return query{clientv3.WithLastKey(), 1, func(r *clientv3.GetResponse) error {
		return expect("key", string(r.Kvs[0].Key), s.KeyOf(keys.prefix, s.Size-1))
	}}
}

func firstCreated(_ *Stage, keys *stored) query {
	return query{clientv3.WithFirstCreate(), 1, hasRevision(keys.revisions[0])}
}

func lastModified(_ *Stage, keys *stored) query {
	return query{clientv3.WithLastRev(), 1, hasRevision(keys.newest())}
}

func modifiedSince(s *Stage, keys *stored) query {
	older, _ := slices.BinarySearch(keys.revisions, keys.newest())
	return query{options(clientv3.WithMinModRev(keys.newest())), s.Size - older, hasRevision(keys.newest())}
}

func sorted(s *Stage, _ *stored) query {
	newestFirst := func(a, b *mvccpb.KeyValue) int { return cmp.Compare(b.ModRevision, a.ModRevision) }
	return query{options(clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)), s.Size, func(r *clientv3.GetResponse) error {
		return expect("the keys are sorted", slices.IsSortedFunc(r.Kvs, newestFirst), true)
	}}
}

func txnOfGets(ctx context.Context, s *Stage) (run, error) {
	keys, err := s.store(ctx)
	if err != nil {
		return nil, err
	}
	var gets []clientv3.Op
	for _, kv := range keys.kvs {
		gets = append(gets, clientv3.OpGet(string(kv.Key)))
	}
	return func(ctx context.Context) error {
		r, err := s.Txn(ctx).Then(gets...).Commit()
		if err != nil {
			return err
		}
		var found clientv3.GetResponse
		for _, response := range r.Responses {
			found.Kvs = append(found.Kvs, response.GetResponseRange().Kvs...)
		}
		return keys.hasAll(s.ValueBytes)(&found)
	}, nil
}

const putKey = "/put"

// valueToPut has Size bytes. The clean-up checks that putKey has it.
func (s *Stage) valueToPut() string {
	value := s.Value(s.Size)
	s.later(func(ctx context.Context) error {
		r, err := s.Delete(ctx, putKey, clientv3.WithPrevKV())
		if err == nil && (len(r.PrevKvs) != 1 || string(r.PrevKvs[0].Value) != value) {
			err = errors.New("wrong answer: the key lacks the value that was put")
		}
		return err
	})
	return value
}

func put(_ context.Context, s *Stage) (run, error) {
	value := s.valueToPut()
	return func(ctx context.Context) error { return errorOf(s.Put(ctx, putKey, value)) }, nil
}
