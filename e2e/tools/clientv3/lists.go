// clientv3 ENDPOINT lists [flags] stores a prefix, and lists it many times at once, as an API server
// does when its controllers restart. Meanwhile each connection writes, reads a small key, renews a
// lease and leaves a watch unread. It prints a report as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

type report struct {
	mutex sync.Mutex
	// The lists that had all keys and bytes.
	Whole int `json:"whole"`
	// Rounds of a write, a small read and a renewal.
	Rounds         int      `json:"rounds"`
	SlowestRoundMs int64    `json:"slowestRoundMs"`
	ListsMs        int64    `json:"listsMs"`
	Failures       []string `json:"failures"`
}

func (r *report) add(what string, err error, count *int) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if err != nil {
		r.Failures = append(r.Failures, fmt.Sprintf("%s: %v", what, err))
	} else if count != nil {
		*count++
	}
}

func lists(endpoint string, args []string) int {
	flags := flag.NewFlagSet("lists", flag.ExitOnError)
	connections := flags.Int("connections", 1, "clients")
	reads := flags.Int("reads", 20, "lists of each client")
	keys := flags.Int("keys", 200, "keys of a list")
	size := flags.Int("bytes", 100_000, "size of a value")
	kind := flags.String("kind", "range", "range, txn or stream")
	flags.Parse(args)
	ctx, cancel := context.WithTimeout(context.Background(), 10*patience)
	defer cancel()

	r := &report{Failures: []string{}}
	prefix := fmt.Sprintf("lists/%d/%d/", *keys, *size)
	clients := make([]*clientv3.Client, *connections)
	for i := range clients {
		c, err := dial(endpoint)
		if err == nil && i == 0 {
			err = fill(ctx, c, prefix, *keys, *size)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		clients[i] = c
	}

	var listing, others sync.WaitGroup
	listed := make(chan struct{})
	begun := time.Now()
	for _, c := range clients {
		others.Go(func() { r.add("small calls", smallCalls(ctx, c, listed, r), nil) })
		for range *reads {
			listing.Go(func() {
				bytes, err := list(ctx, c, *kind, prefix)
				if err == nil {
					err = want(bytes == *keys**size, "%d bytes", bytes)
				}
				r.add(*kind, err, &r.Whole)
			})
		}
	}
	listing.Wait()
	r.ListsMs = time.Since(begun).Milliseconds()
	close(listed)
	others.Wait()
	json.NewEncoder(os.Stdout).Encode(r)
	return 0
}

// fill stores the keys, unless an earlier run has.
func fill(ctx context.Context, c *clientv3.Client, prefix string, keys, size int) error {
	stored, err := c.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || stored.Count == int64(keys) {
		return err
	}
	value := strings.Repeat("x", size)
	var puts []clientv3.Op
	for i := range keys {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, i), value))
		if len(puts) < 128 && (len(puts)+1)*size <= 1_000_000 && i < keys-1 {
			continue
		}
		if _, err := c.Txn(ctx).Then(puts...).Commit(); err != nil {
			return err
		}
		puts = nil
	}
	return nil
}

// list returns the bytes of the values. It calls gRPC itself, so that no retry hides a failure.
func list(ctx context.Context, c *clientv3.Client, kind, prefix string) (int, error) {
	kv := pb.NewKVClient(c.ActiveConnection())
	request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
	anySize := grpc.MaxCallRecvMsgSize(math.MaxInt32)
	switch kind {
	case "range":
		answer, err := kv.Range(ctx, request, anySize)
		return valueBytes(answer), err
	case "txn":
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: request}}
		answer, err := kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{op}}, anySize)
		if err != nil {
			return 0, err
		}
		return valueBytes(answer.Responses[0].GetResponseRange()), nil
	}
	stream, err := kv.RangeStream(ctx, request, anySize)
	bytes := 0
	for err == nil {
		var piece *pb.RangeStreamResponse
		piece, err = stream.Recv()
		bytes += valueBytes(piece.GetRangeResponse())
	}
	if err == io.EOF {
		err = nil
	}
	return bytes, err
}

func valueBytes(answer *pb.RangeResponse) (bytes int) {
	for _, kv := range answer.GetKvs() {
		bytes += len(kv.Value)
	}
	return bytes
}

// smallCalls makes rounds until `listed` is closed, and at least one.
func smallCalls(ctx context.Context, c *clientv3.Client, listed <-chan struct{}, r *report) error {
	unread, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}
	history := &pb.WatchCreateRequest{Key: []byte("lists/"), RangeEnd: []byte("lists0"), StartRevision: 1}
	if err := unread.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: history}}); err != nil {
		return err
	}
	lease, err := c.Grant(ctx, 600)
	if err != nil {
		return err
	}
	for {
		begun := time.Now()
		_, err := c.Put(ctx, "small", strings.Repeat("v", 5000))
		if err == nil {
			_, err = c.Get(ctx, "small")
		}
		if err == nil {
			_, err = c.KeepAliveOnce(ctx, lease.ID)
		}
		if err != nil {
			return err
		}
		r.mutex.Lock()
		r.Rounds++
		r.SlowestRoundMs = max(r.SlowestRoundMs, time.Since(begun).Milliseconds())
		r.mutex.Unlock()
		select {
		case <-listed:
			return nil
		case <-time.After(20 * time.Millisecond):
		}
	}
}
