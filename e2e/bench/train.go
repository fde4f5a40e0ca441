package main

import (
	"fmt"
	"os"
)

// trainingLines are what cmake/train runs on instrumented servers, so that the compiler learns which code is hot.
const trainingLines = `^large/(txn|raw)/|^large/json.*/(load|get)|^3stores/(raw-|txn/)|^sql/(count|filter|group|top|like|sysbench)|^tenants/cost`

// trainingConfig makes a small table go through flushes, compactions, splits and cache misses.
const trainingConfig = `rocksdb.writecf.write-buffer-size = '16MiB'
rocksdb.defaultcf.write-buffer-size = '16MiB'
coprocessor.region-split-size = '64MiB'
`

// prepareTraining gives a quick run enough data and time to reach every hot path.
func (e *env) prepareTraining() {
	e.training, e.seconds, e.keys, e.rows = true, 2, 20_000, 600_000
	for build := range e.extraConfig {
		e.extraConfig[build] += trainingConfig
	}
}

// saveProfiles lets the servers exit normally, which is when they write their counts.
func (e *env) saveProfiles() {
	if err := e.cluster.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, "bench: a part of the training is lost:", err)
	}
}
