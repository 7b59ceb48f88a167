package breadth

import (
	"cmp"
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const watchedPrefix = "/watched/"

// receive reads count events, and checks their order and the size of their values.
func (s *Stage) receive(watch clientv3.WatchChan, count int) error {
	seen, revision := 0, int64(0)
	for r := range watch {
		if r.Err() != nil {
			return r.Err()
		}
		for _, event := range r.Events {
			if event.Kv.ModRevision < revision || len(event.Kv.Value) != s.ValueBytes {
				return errors.New("wrong answer: an event is out of order, or has another value")
			}
			revision = event.Kv.ModRevision
		}
		if seen += len(r.Events); seen >= count {
			break
		}
	}
	return expect("events", seen, count)
}

// replay watches from an old revision until count events have come.
func (s *Stage) replay(count int, key string, options ...clientv3.OpOption) run {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return s.receive(s.Watch(ctx, key, options...), count)
	}
}

func oldEvents(ctx context.Context, s *Stage) (run, error) {
	keys, err := s.store(ctx)
	if err != nil {
		return nil, err
	}
	return s.replay(s.Size, keys.prefix, clientv3.WithPrefix(), clientv3.WithRev(keys.revisions[0])), nil
}

func oldEventOfOneKey(ctx context.Context, s *Stage) (run, error) {
	keys, err := s.store(ctx)
	if err != nil {
		return nil, err
	}
	return s.replay(1, s.KeyOf(keys.prefix, s.Size/2), clientv3.WithRev(keys.revisions[0])), nil
}

// watchers opens Size watchers of prefixes, which end with the context.
func (s *Stage) watchers(ctx context.Context, prefixOf func(i int) string) ([]clientv3.WatchChan, error) {
	watches := make([]clientv3.WatchChan, s.Size)
	return watches, each(s.Size, requestsAtOnce, func(i int) error {
		watches[i] = s.Watch(ctx, prefixOf(i), clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		r := <-watches[i]
		return cmp.Or(r.Err(), expect("created", r.Created, true))
	})
}

func (s *Stage) ownPrefix(i int) string { return s.KeyOf(watchedPrefix, i) }

func createWatchers(_ context.Context, s *Stage) (run, error) {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return errorOf(s.watchers(ctx, s.ownPrefix))
	}, nil
}

// putAndReceive puts a key with the prefix of the first watcher, and waits for its event at these watchers.
func (s *Stage) putAndReceive(watches []clientv3.WatchChan) run {
	value := s.Value(s.ValueBytes)
	return func(ctx context.Context) error {
		err := errorOf(s.Put(ctx, s.ownPrefix(0), value))
		for i := 0; i < len(watches) && err == nil; i++ {
			err = s.receive(watches[i], 1)
		}
		return err
	}
}

func putToWatchers(ctx context.Context, s *Stage) (run, error) {
	watches, err := s.watchers(ctx, func(int) string { return watchedPrefix })
	return s.putAndReceive(watches), err
}

func putPastWatchers(ctx context.Context, s *Stage) (run, error) {
	watches, err := s.watchers(ctx, s.ownPrefix)
	return s.putAndReceive(watches[:1]), err
}
