// Package tidb starts a tidb-server on free loopback ports and runs SQL on it.
package tidb

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"e2e/process/cluster"
)

// Options describe the server to start.
type Options struct {
	Program string
	Dir     string // Logs and temporary files; created.
	PD      string // PD's addresses; "" for TiDB's built-in store.
	Config  string // TOML; "" for the default settings.
	Env     []string
}

// Server is a running tidb-server.
type Server struct {
	*cluster.Process
	Addr       string // Of the MySQL protocol.
	StatusAddr string // Of HTTP, with /metrics.
}

// Start launches a server and waits until it answers SQL.
func Start(ctx context.Context, o Options) (*Server, error) {
	addr, err := cluster.FreeAddr()
	if err != nil {
		return nil, err
	}
	status, err := cluster.FreeAddr()
	if err != nil {
		return nil, err
	}
	args := []string{"--host=127.0.0.1", "--status-host=127.0.0.1", "--advertise-address=127.0.0.1",
		"-P=" + Port(addr), "--status=" + Port(status), "--socket=", "-L=warn",
		"--temp-dir=" + filepath.Join(o.Dir, "temp"), "--log-slow-query=" + filepath.Join(o.Dir, "slow.log")}
	if o.PD == "" {
		args = append(args, "--store=unistore", "--path="+filepath.Join(o.Dir, "data"))
	} else {
		args = append(args, "--store=tikv", "--path="+o.PD)
	}
	if err := os.MkdirAll(filepath.Join(o.Dir, "temp"), 0o755); err != nil {
		return nil, err
	}
	if o.Config != "" {
		path := filepath.Join(o.Dir, "config.toml")
		if err := os.WriteFile(path, []byte(o.Config), 0o644); err != nil {
			return nil, err
		}
		args = append(args, "--config="+path)
	}
	s := &Server{cluster.Command(filepath.Base(o.Dir), o.Dir, o.Program, args...), addr, status}
	s.SetEnv(append(o.Env, "TMPDIR="+filepath.Join(o.Dir, "temp"))...)
	if err := s.Start(); err != nil {
		return nil, err
	}
	if err := s.WaitReady(ctx); err != nil {
		s.Kill()
		return nil, err
	}
	return s, nil
}

// WaitReady waits until the server answers SQL, or has exited.
func (s *Server) WaitReady(ctx context.Context) error {
	err := cluster.Poll(ctx, "TiDB to answer", func() error {
		if !s.Running() {
			return nil
		}
		session, err := Connect(ctx, s.Addr)
		if err == nil {
			session.Close()
		}
		return err
	})
	if !s.Running() {
		return fmt.Errorf("TiDB exited (%v): %s", s.Exit(), s.Tail())
	}
	return err
}

// Port returns the port of host:port.
func Port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
