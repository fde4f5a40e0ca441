package process

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
)

// exitsWith runs a server that must end by itself with the code, and returns its last line.
func exitsWith(t *testing.T, code int, env []string, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(*bin, program), args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) || cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%s with %v: want exit code %d, got %v:\n%s", program, env, code, err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

func fileHashes(t *testing.T, dir string) map[string][32]byte {
	t.Helper()
	hashes := map[string][32]byte{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

// expectedServer is a stopped server with what the environment can expect of it.
type expectedServer struct {
	process             *cluster.Process
	program             string
	clusterVar, idVar   string
	clusterID, serverID uint64
	args                func(dir string) []string
}

func (s expectedServer) env(clusterID, serverID uint64) []string {
	return []string{fmt.Sprintf("%s=%d", s.clusterVar, clusterID), fmt.Sprintf("%s=%d", s.idVar, serverID)}
}

func (s expectedServer) checkRefusals(t *testing.T) {
	right, own := s.env(s.clusterID, s.serverID), s.args(s.process.DataDir())
	missing := filepath.Join(t.TempDir(), "missing")
	for _, dir := range []string{missing, t.TempDir()} {
		wants(t, exitsWith(t, 66, right, s.program, s.args(dir)...), "no identity", fmt.Sprint(s.serverID))
		if entries, _ := os.ReadDir(dir); len(entries) > 0 {
			t.Errorf("%s created %v", s.program, entries)
		}
	}
	exitsWith(t, 66, right[:1], s.program, s.args(missing)...)
	wants(t, exitsWith(t, 65, s.env(s.clusterID, s.serverID+1), s.program, own...),
		fmt.Sprintf(" %d of", s.serverID), fmt.Sprintf(" %d of", s.serverID+1))
	wants(t, exitsWith(t, 65, s.env(s.clusterID+1, s.serverID), s.program, own...),
		fmt.Sprint(s.clusterID), fmt.Sprint(s.clusterID+1))
	for _, bad := range []string{"0", "-1", "0x10", "7 ", "18446744073709551616"} {
		wants(t, exitsWith(t, 1, []string{s.idVar + "=" + bad}, s.program, own...), s.idVar)
	}
	exitsWith(t, 0, []string{s.idVar + "=bad"}, s.program, append(s.args(missing), "--config-check")...)
}

// TestIdentityExpected starts both servers on missing, empty and foreign data directories, with no
// PD running, and then on their own.
func TestIdentityExpected(t *testing.T) {
	c := start(t, 1, 1)
	storeID, err := c.StoreID(c.Stores[0])
	if err != nil {
		t.Fatal(err)
	}
	m, err := getMembers(c)
	if err != nil {
		t.Fatal(err)
	}
	clusterID := pdAnswer[struct{ ID uint64 }](t, c, "GET", "v1/cluster", "").ID
	store := expectedServer{c.Stores[0], "tikv-server", "TIKV_EXPECTED_CLUSTER_ID", "TIKV_EXPECTED_STORE_ID",
		clusterID, storeID, func(dir string) []string { return storeArgs(t, dir, c.PDAddrs()) }}
	member := expectedServer{c.PDs[0], "pd-server", "PD_EXPECTED_CLUSTER_ID", "PD_EXPECTED_MEMBER_ID",
		clusterID, m.Members[0].MemberID, func(dir string) []string { return pdArgs(t, dir) }}
	// The identity is only in the write-ahead log at first, and in a table file after a restart.
	for round := range 2 {
		c.Kill()
		before := fileHashes(t, store.process.DataDir())
		for _, s := range []expectedServer{store, member} {
			s.checkRefusals(t)
			s.process.SetEnv(s.env(s.clusterID, s.serverID)...)
		}
		if !maps.Equal(before, fileHashes(t, store.process.DataDir())) {
			t.Error("a refused store changed its data directory")
		}
		if round == 1 {
			member.process.AddFlags("--force-new-cluster") // It keeps both ids.
		}
		if err := c.StartStopped(testContext(t)); err != nil {
			t.Fatal(err)
		}
		mustServe(t, rawClient(t, c), "identity")
	}
	if after, err := getMembers(c); err != nil || after.Members[0].MemberID != member.serverID {
		t.Errorf("members after the forced restart: %v, %v", after, err)
	}
}

// TestIdentityOfAMemberThatNeverLed has a member id but no cluster id yet: it must not choose one.
func TestIdentityOfAMemberThatNeverLed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	// A start that fails at its peer port has written the member id, but has not run Raft.
	exitsWith(t, 1, nil, "pd-server", with(pdArgs(t, dir), "--peer-urls=", "http://127.0.0.1:none")...)
	wants(t, exitsWith(t, 1, []string{"PD_EXPECTED_CLUSTER_ID=7"}, "pd-server", pdArgs(t, dir)...), "no cluster id")
}

// TestIdentityOfDamagedData checks that only a directory without any data gives exit code 66, which
// tells the operator to replace the server, and that a refused start deletes nothing.
func TestIdentityOfDamagedData(t *testing.T) {
	c := start(t, 1, 1)
	clusterID := pdAnswer[struct{ ID uint64 }](t, c, "GET", "v1/cluster", "").ID
	c.Kill()
	env := []string{fmt.Sprint("TIKV_EXPECTED_CLUSTER_ID=", clusterID), fmt.Sprint("PD_EXPECTED_CLUSTER_ID=", clusterID)}
	run := func(code int, env []string, program, dir string) string {
		if program == "pd-server" {
			return exitsWith(t, code, env, program, pdArgs(t, dir)...)
		}
		return exitsWith(t, code, env, program, storeArgs(t, dir, c.PDAddrs())...)
	}
	for _, row := range []struct {
		program    string
		from       *cluster.Process
		lost, kept string
		env        []string
	}{
		{"tikv-server", c.Stores[0], "db/CURRENT", "db/*.log", env},
		{"tikv-server", c.Stores[0], "db/CURRENT", "db/*.log", nil},
		{"tikv-server", c.Stores[0], "db/MANIFEST-*", "db/*.log", env},
		{"tikv-server", c.Stores[0], "db", "raft-engine/*", env},
		{"tikv-server", c.PDs[0], "LOCK", "meta/db/*", env},
		{"pd-server", c.PDs[0], "meta/db/CURRENT", "meta/db/*.log", env},
		{"pd-server", c.PDs[0], "meta/db/MANIFEST-*", "meta/db/*.log", env},
		{"pd-server", c.PDs[0], "meta/db", "region-meta/*", env},
		{"pd-server", c.PDs[0], "meta/log", "meta/db/*", env},
		{"pd-server", c.PDs[0], "meta/log/*", "meta/db/*", env},
		{"pd-server", c.PDs[0], "meta/log", "meta/db/*", nil},
		{"pd-server", c.PDs[0], "meta/log/*", "meta/db/*", nil},
		{"pd-server", c.PDs[0], "meta/log/[^L]*", "meta/db/CURRENT", nil}, // LOCK stays.
		{"pd-server", c.PDs[0], "meta/db/CURRENT", "meta/db/*.log", nil},
		{"pd-server", c.PDs[0], "meta", "region-meta/*", nil},
		{"pd-server", c.PDs[0], "meta/*", "region-meta/*", nil},
		{"pd-server", c.Stores[0], "LOCK", "db/*", env},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		succeed(t, exec.Command("cp", "-a", "--sparse=always", row.from.DataDir(), dir).Run())
		lost, _ := filepath.Glob(filepath.Join(dir, row.lost))
		kept, _ := filepath.Glob(filepath.Join(dir, row.kept))
		if len(lost) == 0 || len(kept) == 0 {
			t.Fatalf("%s has no %s or no %s", row.from.Name, row.lost, row.kept)
		}
		for _, path := range lost {
			succeed(t, os.RemoveAll(path))
		}
		t.Logf("without %s: %s", row.lost, run(1, row.env, row.program, dir))
		for _, path := range kept {
			_, err := os.Stat(path)
			succeed(t, err)
		}
		succeed(t, os.RemoveAll(dir))
	}

	blank := t.TempDir()
	for _, folder := range []string{"lost+found/1", "db"} {
		succeed(t, os.MkdirAll(filepath.Join(blank, folder), 0o700))
	}
	succeed(t, os.WriteFile(filepath.Join(blank, "LOCK"), nil, 0o600))
	run(66, env, "tikv-server", blank)
	run(66, env, "pd-server", blank)
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
