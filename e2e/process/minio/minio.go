// Package minio runs a real S3 server, which checks signatures, for a test.
package minio

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"e2e/process/cluster"
)

// The only bucket and the only account.  The secret has characters that URLs must escape.
const (
	Bucket    = "backups"
	AccessKey = "test-access-key"
	SecretKey = "test/secret+key-7f3a9c"
)

// Server is killed at the end of its test.
type Server struct {
	*cluster.Process
	Endpoint string
}

// Install returns the program of "minio", "seaweedfs" or "rclone".  It skips the test on a machine that cannot get it.
func Install(t testing.TB, name string) string {
	t.Helper()
	_, source, _, _ := runtime.Caller(0)
	path, err := exec.Command(filepath.Join(filepath.Dir(source), "../../setup/s3-server"), name).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 {
		t.Skip(string(exit.Stderr))
	} else if ok {
		t.Fatal(string(exit.Stderr))
	} else if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(path))
}

// New prepares a server for the buckets in the folder "data" of dir.
func New(program, dir, address string) *Server {
	s := &Server{Endpoint: "http://" + address}
	s.Process = cluster.Command("minio", dir, program, "server", "--quiet", "--address", address, filepath.Join(dir, "data"))
	s.SetEnv("HOME="+dir, "MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_UPDATE=off", "MINIO_BROWSER=off")
	return s
}

// Start listens on address.
func Start(t testing.TB, address string, env ...string) *Server {
	t.Helper()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "data", Bucket), 0o755); err != nil {
		t.Fatal(err)
	}
	s := New(Install(t, "minio"), dir, address)
	s.SetEnv(env...)
	t.Cleanup(s.Kill)
	s.Serve(t)
	return s
}

// Serve starts the server, also after a Kill, and waits until it takes requests.
func (s *Server) Serve(t testing.TB) {
	t.Helper()
	if err := s.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// Run is Serve outside of a test.
func (s *Server) Run(ctx context.Context) error {
	if err := s.Start(); err != nil {
		return err
	}
	err := cluster.Poll(ctx, "MinIO", func() error {
		if !s.Running() {
			return nil
		}
		response, err := http.Get(s.Endpoint + "/minio/health/cluster")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	})
	if !s.Running() {
		return fmt.Errorf("MinIO has ended: %s", s.Tail())
	}
	return err
}

// URL names a prefix of the bucket, without credentials.
func (s *Server) URL(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", Bucket, prefix, s.Endpoint)
}

// Credentials are environment variables.
func Credentials() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey}
}
