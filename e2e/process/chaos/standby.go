package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/cluster"
)

// standby is a second cluster that follows the encrypted backup log of the one under test.
type standby struct {
	primary, cluster *cluster.Cluster
	bucket           []string // The arguments that name it.
	writer, follower *cluster.Process
	stopped          atomic.Bool
	supervisors      sync.WaitGroup
}

func startStandby(ctx context.Context, primary *cluster.Cluster, record *recorder) (*standby, error) {
	o := primary.Opts
	key := filepath.Join(o.Dir, "backup.key")
	s := &standby{primary: primary, bucket: []string{filepath.Join(o.Dir, "bucket"), "--encryption-key-file", key}}
	o.Dir, o.PDs, o.Stores, o.Network, o.Faults = filepath.Join(o.Dir, "standby"), 1, 1, nil, false
	var err error
	if s.cluster, err = cluster.Start(ctx, o); err != nil {
		return nil, err
	}
	if err := cluster.NewKeyFile(key); err != nil {
		return nil, err
	}
	s.writer = s.supervise(primary, "backup", record)
	s.follower = s.supervise(s.cluster, "standby", record)
	return s, cluster.Poll(ctx, "the standby to load", func() error {
		if !strings.Contains(s.follower.Read("stdout.log"), "following the log") {
			return errors.New(s.writer.Tail() + s.follower.Tail())
		}
		return nil
	})
}

// adminCommand is tikv-ctl for a cluster, as its administrator.
func adminCommand(c *cluster.Cluster, args ...string) (program string, all []string) {
	who := c.Member()
	return filepath.Join(c.Opts.Bin, "tikv-ctl"),
		append([]string{"--pd", c.PDAddrs(), "--cacert", who.CA, "--cert", who.Cert, "--key", who.Key}, args...)
}

func runAsAdmin(ctx context.Context, c *cluster.Cluster, args ...string) ([]byte, error) {
	program, all := adminCommand(c, args...)
	out, err := exec.CommandContext(ctx, program, all...).Output()
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		err = fmt.Errorf("%s: %s", args, exit.Stderr)
	}
	return out, err
}

// supervise runs `tikv-ctl COMMAND follow` as a service that restarts on failure.
func (s *standby) supervise(c *cluster.Cluster, command string, record *recorder) *cluster.Process {
	program, args := adminCommand(c, append([]string{command, "follow"}, s.bucket...)...)
	p := cluster.Command(command+" follow", filepath.Join(s.primary.Opts.Dir, command+"-follow"), program, args...)
	s.supervisors.Go(func() {
		defer p.Kill()
		for ; !s.stopped.Load(); time.Sleep(time.Second) {
			if p.Running() {
				continue
			}
			record.met(p.Name + " starts")
			if err := p.Start(); err != nil {
				record.violate("%v", err)
			}
		}
	})
	return p
}

// finish switches over, and compares all keys with those that the primary had.  Writes must have ended.
func (s *standby) finish(ctx context.Context) (keys int, err error) {
	defer func() {
		s.stopped.Store(true)
		s.supervisors.Wait()
		err = errors.Join(err, s.cluster.Stop())
	}()
	want, err := runAsAdmin(ctx, s.primary, "txn", "export")
	if err != nil {
		return 0, err
	}
	if _, err := runAsAdmin(ctx, s.cluster, append([]string{"standby", "switchover"}, s.bucket...)...); err != nil {
		return 0, err
	}
	got, err := runAsAdmin(ctx, s.cluster, "txn", "export")
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("its export of %d bytes differs from the primary's of %d", len(got), len(want))
	}
	return bytes.Count(got, []byte("\n")), err
}
