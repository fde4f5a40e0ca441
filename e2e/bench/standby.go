package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/tikv/client-go/v2/txnkv"

	"e2e/process/cluster"
	"e2e/process/minio"
)

var s3Setup = flag.String("s3-setup", "e2e/setup/s3-server", "the script that installs MinIO for the line standby/ceiling")

// A replicationSite is a cluster with one store, and the command that writes or applies its log.
type replicationSite struct {
	env
	client  *txnkv.Client
	command *cluster.Process
}

func (s *replicationSite) open(ctx context.Context, location string, regions int, command ...string) (err error) {
	// Or PD would keep looking for stores for the missing replicas of every region.
	oneReplica := func(o *cluster.Options) { o.PDConfig += "replication.max-replicas = 1\n" }
	if err := s.startWith(ctx, 1, 1, fmt.Sprintf("backup.allowed-locations = [%q]\n", location), oneReplica); err != nil {
		return err
	}
	if s.client, err = txnkv.NewClient([]string{s.cluster.PDAddrs()}); err != nil {
		return err
	}
	if err := (&txnTables{client: s.client, rows: logKeys}).split(ctx, s.cluster, regions); err != nil {
		return err
	}
	s.command = cluster.Command(command[0], s.cluster.Opts.Dir, filepath.Join(s.binDir, "tikv-ctl"),
		append(command, location, "--rate-limit=0", "--pd", s.cluster.PDAddrs())...)
	s.command.SetEnv(minio.Credentials()...)
	return s.command.Start()
}

func (s *replicationSite) close() {
	if s.command != nil {
		s.command.Kill()
	}
	if s.client != nil {
		s.client.Close()
	}
	s.stop()
}

// reach waits until the site's position has passed the primary's present.
func (s *replicationSite) reach(ctx context.Context, primary *replicationSite) error {
	now, err := primary.client.GetTimestamp(ctx)
	for ; err == nil && ctx.Err() == nil && s.command.Running(); time.Sleep(100 * time.Millisecond) {
		var status map[string]struct {
			Timestamp uint64 `json:",string"`
		}
		err = s.cluster.Admin("GET", "/pd/api/v1/backup/status", "", &status)
		if max(status["log"].Timestamp, status["standby"].Timestamp) > now {
			return nil
		}
	}
	return errors.Join(err, ctx.Err(), errors.New(s.command.Tail()))
}

func (s *replicationSite) processes() []*cluster.Process {
	return []*cluster.Process{s.command, s.cluster.Stores[0], s.cluster.PDs[0]}
}

func (s *replicationSite) cpuSeconds() float64 {
	return usageOf(s.processes()).cpuMicros / 1e6
}

func (s *replicationSite) peakMB() float64 {
	return field(fmt.Sprintf("/proc/%d/status", s.command.Pid()), "VmHWM:") * 1024 / 1e6
}

func (s *replicationSite) commit(ctx context.Context, first, rows, size int) error {
	txn, err := s.client.Begin()
	if err != nil {
		return err
	}
	txn.SetEnable1PC(true)
	for row := first; row < first+rows; row++ {
		err = errors.Join(err, txn.Set(rowKey(0, row), textValue(rand.Int())[:size]))
	}
	return errors.Join(err, txn.Commit(ctx))
}

func withStandby(ctx context.Context, e *env, location string, regions int, measure func(primary, standby *replicationSite) error) error {
	e.stop()
	primary, standby := &replicationSite{env: *e}, &replicationSite{env: *e}
	defer primary.close()
	defer standby.close()
	for _, step := range []func() error{
		func() error { return primary.open(ctx, location, regions, "backup", "follow", "--only=txn") },
		func() error { return primary.reach(ctx, primary) },
		func() error { return primary.reach(ctx, primary) }, // The first position is that of the backup.
		func() error { return standby.open(ctx, location, regions, "standby", "follow") },
		func() error { return standby.reach(ctx, primary) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return measure(primary, standby)
}

// standbyCost writes the same single rows into one region and into many.
func standbyCost(ctx context.Context, e *env) (Values, error) {
	const rows, interval = 10_000, 2 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp(e.tmp, "backups-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	v := Values{}
	for name, regions := range map[string]int{"one": 1, "many": 10_000} {
		err := withStandby(ctx, e, filepath.Join(dir, name), regions, func(primary, standby *replicationSite) error {
			standby.line += "/" + name // Names its profile.
			profiler, err := standby.profile(standby.processes())
			if err != nil {
				return err
			}
			storeBefore := usageOf(standby.cluster.Stores).cpuMicros / 1e6
			primaryBefore, standbyBefore, begin := primary.cpuSeconds(), standby.cpuSeconds(), time.Now()
			for row := range rows {
				time.Sleep(time.Until(begin.Add(time.Duration(row) * interval)))
				if err := primary.commit(ctx, rand.N(logKeys), 1, 100); err != nil {
					return errors.Join(err, profiler.stop())
				}
			}
			err = standby.reach(ctx, primary)
			v[name+"_primary_cpu_s"], v[name+"_standby_cpu_s"] = primary.cpuSeconds()-primaryBefore, standby.cpuSeconds()-standbyBefore
			v[name+"_standby_store_cpu_s"] = usageOf(standby.cluster.Stores).cpuMicros/1e6 - storeBefore
			return errors.Join(err, profiler.stop())
		})
		if err != nil {
			return nil, err
		}
	}
	v["times_one_region"] = v["many_standby_cpu_s"] / v["one_standby_cpu_s"]
	v["times_primary"] = v["many_standby_cpu_s"] / v["many_primary_cpu_s"]
	return v, nil
}

// withSlowBucket puts 50 ms before each request to a MinIO.
func withSlowBucket(ctx context.Context, e *env, use func(location string) error) error {
	program, installErr := exec.CommandContext(ctx, *s3Setup, "minio").Output()
	address, addressErr := cluster.FreeAddr()
	dir := filepath.Join(e.tmp, "minio")
	defer os.RemoveAll(dir)
	if err := errors.Join(installErr, addressErr, os.MkdirAll(filepath.Join(dir, "data", minio.Bucket), 0o755)); err != nil {
		return fmt.Errorf("cannot set up MinIO: %w", err)
	}
	server := minio.New(strings.TrimSpace(string(program)), dir, address)
	defer server.Kill()
	if err := server.Run(ctx); err != nil {
		return err
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(50 * time.Millisecond)
		forward.ServeHTTP(w, r)
	}))
	defer slow.Close()
	return use((&minio.Server{Endpoint: slow.URL}).URL("log"))
}

// standbyCeiling commits as fast as it can while the standby is paused, and then lets that catch up.
func standbyCeiling(ctx context.Context, e *env) (Values, error) {
	const writers, batch, megabytes = 4, 250, logKeys * valueBytes / 1e6
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	v := Values{}
	measure := func(primary, standby *replicationSite) error {
		standby.command.Pause()
		begin, failures := time.Now(), make([]error, writers)
		var all sync.WaitGroup
		for w := range writers {
			all.Go(func() {
				for row := w * batch; row < logKeys && failures[w] == nil; row += writers * batch {
					failures[w] = primary.commit(ctx, row, batch, valueBytes)
				}
			})
		}
		all.Wait()
		committed := time.Now()
		err := errors.Join(append(failures, primary.reach(ctx, primary))...)
		logged := time.Now()
		standby.command.Resume()
		err = errors.Join(err, standby.reach(ctx, primary))
		v["commit_mb_per_s"], v["log_lag_s"] = megabytes/committed.Sub(begin).Seconds(), logged.Sub(committed).Seconds()
		v["writer_cpu_ms_per_mb"] = usageOf([]*cluster.Process{primary.command}).cpuMicros / 1e3 / megabytes
		v["standby_mb_per_s"] = megabytes / time.Since(logged).Seconds()
		v["writer_peak_mb"], v["standby_peak_mb"] = primary.peakMB(), standby.peakMB()
		return err
	}
	return v, withSlowBucket(ctx, e, func(location string) (err error) {
		if err = withStandby(ctx, e, location, 16, measure); err == nil {
			v["restore_peak_mb"], err = restorePeakMB(ctx, e, location)
		}
		return err
	})
}

func restorePeakMB(ctx context.Context, e *env, location string) (peak float64, err error) {
	target := &replicationSite{env: *e}
	defer target.close()
	if err := target.open(ctx, location, 1, "restore"); err != nil {
		return 0, err
	}
	for ctx.Err() == nil && !target.command.Wait(50*time.Millisecond) {
		peak = max(peak, target.peakMB())
	}
	return peak, errors.Join(ctx.Err(), target.command.Exit())
}
