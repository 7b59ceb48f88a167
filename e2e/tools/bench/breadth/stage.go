package breadth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// Stage is what an operation is prepared with.
type Stage struct {
	*clientv3.Client
	Endpoint string
	// Size is that of the input. Each operation has its own unit, such as keys or contenders.
	Size       int
	ValueBytes int
	KeyOf      func(prefix string, n int) string
	Value      func(bytes int) string
	// Fill writes Size keys under the prefix, unless they are there.
	Fill     func(prefix string) error
	cleanUps []run
}

// later leaves a step for CleanUp, so that the next operation finds no leases or users of this one.
func (s *Stage) later(step run) { s.cleanUps = append(s.cleanUps, step) }

// CleanUp runs the steps that were left for later, the last one first.
func (s *Stage) CleanUp(ctx context.Context) error {
	for _, step := range slices.Backward(s.cleanUps) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *Stage) dial(user, password string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{s.Endpoint}, Username: user, Password: password, Logger: zap.NewNop()})
}

// stored are Size keys that were each written once. Operations of the same size share them.
type stored struct {
	prefix string
	// kvs are in the order of their keys, and lack the values.
	kvs []*mvccpb.KeyValue
	// revisions has one for each key, the oldest first.
	revisions []int64
}

func (s *Stage) store(ctx context.Context) (*stored, error) {
	keys := &stored{prefix: fmt.Sprintf("/stored/%d/", s.Size)}
	if err := s.Fill(keys.prefix); err != nil {
		return nil, err
	}
	r, err := s.Get(ctx, keys.prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	keys.kvs = r.Kvs
	for _, kv := range r.Kvs {
		keys.revisions = append(keys.revisions, kv.ModRevision)
	}
	slices.Sort(keys.revisions)
	return keys, expect("stored keys", len(r.Kvs), s.Size)
}

// requestsAtOnce is the limit of operations that send many requests.
const requestsAtOnce = 32

// each calls step with 0 to count-1, in at most limit goroutines.
func each(count, limit int, step func(i int) error) error {
	errs := make([]error, min(count, limit))
	var wg sync.WaitGroup
	for first := range errs {
		wg.Go(func() {
			for i := first; i < count && errs[first] == nil; i += len(errs) {
				errs[first] = step(i)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func expect[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("wrong answer: %s: got %v, want %v", what, got, want)
	}
	return nil
}

func errorOf[T any](_ T, err error) error { return err }
