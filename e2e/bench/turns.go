package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"e2e/process/cluster"
)

var turnsWith = flag.String("turns-with", "", "folder of the build that the line turns compares with")

// takeTurns runs two builds side by side in turns of milliseconds, which cancels the drift of the machine's speed.
func takeTurns(ctx context.Context, e *env) (Values, error) {
	if *turnsWith == "" {
		return nil, errors.New("it needs --turns-with FOLDER")
	}
	other := *e
	other.binDir = builds(*turnsWith)[0]
	defer other.stop()
	var clients [2]*txnTables
	var servers [2][]*cluster.Process
	for i, build := range []*env{&other, e} {
		err := build.start(ctx, 1, 1)
		if err == nil {
			clients[i], err = loadTxnTables(ctx, build, 2)
		}
		if err != nil {
			return nil, err
		}
		defer clients[i].client.Close()
		servers[i] = slices.Concat(build.cluster.Stores, build.cluster.PDs)
	}
	v := Values{}
	for _, load := range []struct {
		name string
		work func(*txnTables, context.Context, *rand.Rand) error
	}{{"get", (*txnTables).get}, {"1pc", (*txnTables).putInOnePhase}, {"2pc", (*txnTables).updateInTwoPhases}} {
		more, err := e.moreCPU(ctx, load.name, clients, servers, max(1, int(25*e.seconds)), load.work)
		if err != nil {
			return nil, err
		}
		v[load.name+"_more_cpu_percent"] = more
	}
	return v, nil
}

func cpuOfAll(servers []*cluster.Process) (total float64) {
	for _, server := range servers {
		total += feedCPUSince(server, feedCPU{}).all
	}
	return total
}

// moreCPU is the median over short rounds of how much more the second client's work costs its servers, in per cent.
func (e *env) moreCPU(ctx context.Context, name string, clients [2]*txnTables, servers [2][]*cluster.Process, rounds int,
	work func(*txnTables, context.Context, *rand.Rand) error) (float64, error) {
	var more []float64
	for range rounds {
		var cpu [2]float64
		for _, turn := range rand.Perm(2) {
			before := cpuOfAll(servers[turn])
			_, err := fixedWork(ctx, 64, 1_000, func(ctx context.Context, _ int) error {
				random := rand.New(rand.NewPCG(rand.Uint64(), 1))
				return retryConflicts(func() error { return work(clients[turn], ctx, random) })
			})
			if err != nil {
				return 0, err
			}
			cpu[turn] = cpuOfAll(servers[turn]) - before
		}
		more = append(more, 100*(cpu[1]/cpu[0]-1))
	}
	margin := min(.5, 1/math.Sqrt(float64(rounds)))
	e.notes = append(e.notes, fmt.Sprintf("%s: %+.1f %% (%+.1f to %+.1f at 95 %% confidence)",
		name, quantileOf(more, .5), quantileOf(more, .5-margin), quantileOf(more, .5+margin)))
	return quantileOf(more, .5), nil
}
