package rpcinterop

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// core/client.py holds the cases.
func TestGrpcCore(t *testing.T) {
	python := install(t, "core")
	s, aging := startServer(t), startServer(t, "--max-age-ms=150")
	if out, err := exec.Command(python, "core/client.py", s.port, aging.port).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// install builds the client in the folder, unless it is cached, and returns the program that runs it.
func install(t *testing.T, folder string) string {
	t.Helper()
	cmd := exec.Command("../install", folder)
	cmd.Stderr = os.Stderr
	path, err := cmd.Output()
	must(t, err)
	return strings.TrimSpace(string(path))
}
