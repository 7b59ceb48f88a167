package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"

	"quoin/e2e/tools/bench/breadth"
)

var operationName = flag.String("operation", "", "breadth: a name in breadth/operations.go")

func init() {
	register("breadth", workload{"repeats -operation on an input of the size -key-space", prepareBreadth})
}

func prepareBreadth(ctx context.Context, b *bench) (*load, error) {
	prepare, ok := breadth.Operations[*operationName]
	if !ok {
		return nil, fmt.Errorf("unknown operation %q", *operationName)
	}
	random := rand.New(rand.NewPCG(b.seed, 0))
	stage := &breadth.Stage{
		Client:     b.connections[0],
		Endpoint:   b.endpoint(0),
		Size:       b.keySpace,
		ValueBytes: b.valueSize,
		KeyOf:      keyOf,
		Value:      func(bytes int) string { return b.value(random, bytes) },
		Fill:       func(prefix string) error { return b.fill(ctx, prefix, b.keySpace, b.valueSize) },
	}
	run, err := prepare(ctx, stage)
	if err != nil {
		return nil, err
	}
	op := func(ctx context.Context, _ *worker) (int, error) { return 1, run(ctx) }
	return &load{workers: 1, op: op, verify: stage.CleanUp}, nil
}
