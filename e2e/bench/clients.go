package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
)

const callsInFlight = 64

// clientLines compare the CPU of our clients with that of the others.  Each operation is a transaction.
func clientLines() (groups []group) {
	for _, operation := range []struct {
		name string
		inGo func(*txnTables, context.Context, *rand.Rand) error
	}{{"get", (*txnTables).get}, {"commit", (*txnTables).putInOnePhase}, {"scan", (*txnTables).scan}} {
		add := func(language string, measure func(context.Context, *env, *txnTables) (ours, theirs float64, err error)) {
			compare := func(ctx context.Context, e *env) (Values, error) {
				t, err := loadTxnTables(ctx, e, 1)
				if err != nil {
					return nil, err
				}
				defer t.client.Close()
				ours, theirs, err := measure(ctx, e, t)
				return Values{"client_cpu_us_per_op": ours, "other_client_cpu_us_per_op": theirs, "of_other_client": ours / theirs}, err
			}
			groups = append(groups, group{pds: 1, stores: 1, lines: []line{{"clients/" + language + "/" + operation.name, compare}}})
		}
		add("c", func(ctx context.Context, e *env, t *txnTables) (float64, float64, error) {
			theirs, goErr := closedLoop(ctx, callsInFlight, e.seconds, func(ctx context.Context, random *rand.Rand) error {
				return retryConflicts(func() error { return operation.inGo(t, ctx, random) })
			})
			ours, err := e.program(ctx, e.bin("c-load"), e.cluster.PDAddrs(), operation.name,
				fmt.Sprint(callsInFlight), fmt.Sprint(t.rows), fmt.Sprint(e.seconds))
			return ours["client_cpu_us_per_op"], theirs["client_cpu_us_per_op"], errors.Join(goErr, err)
		})
		add("python", func(ctx context.Context, e *env, t *txnTables) (float64, float64, error) {
			theirs, theirErr := pythonCPU(ctx, e, t, "tikv_client", operation.name)
			ours, err := pythonCPU(ctx, e, t, "tikvdb", operation.name)
			return ours, theirs, errors.Join(theirErr, err)
		})
	}
	return groups
}

// pythons install a package when it is first needed, and give the path of its Python.
var pythons = map[string]func() (string, error){
	"tikvdb":      installer("e2e/bindings/environment"),
	"tikv_client": installer("e2e/interop/install", "e2e/interop/python"),
}

func installer(script string, args ...string) func() (string, error) {
	return sync.OnceValues(func() (string, error) {
		cmd := exec.Command(script, args...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		return strings.TrimSpace(string(out)), err
	})
}

func pythonCPU(ctx context.Context, e *env, t *txnTables, name, operation string) (float64, error) {
	python, err := pythons[name]()
	if err != nil {
		return 0, fmt.Errorf("cannot install %s: %w", name, err)
	}
	v, err := e.program(ctx, python, "e2e/bench/clients/python_load.py", name, e.cluster.PDAddrs(), operation,
		fmt.Sprint(t.rows), fmt.Sprint(e.seconds))
	return v["loop_cpu_us_per_op"], err
}
