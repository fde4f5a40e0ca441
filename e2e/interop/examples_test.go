package interop

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

var build = flag.String("build", "../../build/release", "the build folder from which the C++ driver is installed")

const examples = "../../examples"

// TestExamples builds and runs each example with the commands of its README, all on one cluster.
func TestExamples(t *testing.T) {
	c := start(t, 3, "")
	client, err := txnkv.NewClient([]string{c.PDAddrs()})
	require.NoError(t, err)
	defer client.Close()
	for _, language := range []struct{ chapter, folder string }{
		{"C++", "cpp"}, {"Plain C", "c"}, {"Go", "go"}, {"Rust", "rust"}, {"Java", "java"}, {"Python", "python"},
	} {
		t.Run(language.folder, func(t *testing.T) {
			e := buildExample(t, language.chapter, language.folder, c.PDAddrs())
			defer deleteAccounts(t, client)
			e.transfer(t, func() {})
			abandonLock(t, client)
			e.transfer(t, func() {})
			// A run can slip between two of the rival's commits, so repeat until one has had to retry.
			ctx, stopRival := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { contend(ctx, client); close(done) }()
			defer func() { stopRival(); <-done }()
			for ctx.Err() == nil {
				require.Less(t, e.transfers, 30, "no run has reported a conflict")
				e.transfer(t, stopRival)
			}
			e.transfer(t, func() {}) // Shows what the retried run has stored.
		})
	}
}

// example is a built copy of one example's folder.
type example struct {
	dir, run  string
	transfers int
}

// buildExample runs all blocks of the chapter but the last, which runs the program.
func buildExample(t *testing.T, chapter, folder, pd string) *example {
	blocks, err := cluster.Commands(examples+"/README.md", chapter)
	require.NoError(t, err)
	buildDir, err := filepath.Abs(*build)
	require.NoError(t, err)
	e := &example{dir: t.TempDir()}
	require.NoError(t, os.CopyFS(e.dir, os.DirFS(filepath.Join(examples, folder))))
	local := strings.NewReplacer("127.0.0.1:2379", pd, "$HOME/tikv", t.TempDir(),
		"make install-client PREFIX=", "cmake --install "+buildDir+" --component client --prefix ") // The build has been done.
	for _, block := range blocks[:len(blocks)-1] {
		output, err := e.shell(t, local.Replace(block)).CombinedOutput()
		require.NoError(t, err, "%s%s", block, output)
	}
	e.run = local.Replace(blocks[len(blocks)-1])
	require.Contains(t, e.run, pd)
	return e
}

func (e *example) shell(t *testing.T, script string) *exec.Cmd {
	cache, err := exec.Command("../setup/cache-dir").Output()
	require.NoError(t, err)
	cmd := exec.CommandContext(limited(t), "bash", "-ec", script)
	cmd.Dir = e.dir
	// The same settings as in ./install, so that Cargo compiles the client only once.
	cmd.Env = append(cmd.Environ(), "CARGO_TARGET_DIR="+strings.TrimSpace(string(cache))+"/interop/cargo",
		"CARGO_PROFILE_DEV_DEBUG=false", "CARGO_INCREMENTAL=0")
	return cmd
}

// transfer runs the program and checks that it has moved the money once. onConflict is called while it runs.
func (e *example) transfer(t *testing.T, onConflict func()) {
	t.Helper()
	cmd := e.shell(t, e.run)
	var output, log strings.Builder
	cmd.Stdout = &output
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		fmt.Fprintln(&log, lines.Text())
		if lines.Text() == "conflict, retrying" {
			onConflict()
		}
	}
	require.NoError(t, cmd.Wait(), log.String())
	e.transfers++
	require.Equal(t, fmt.Sprintf("alice=%d bob=%d\n", 100-10*e.transfers, 100+10*e.transfers), output.String(), log.String())
}

// contend keeps writing bob's balance back unchanged. Its own failures do not matter.
// Bob is not the examples' primary key, so they can meet the conflict while they hold a lock.
func contend(ctx context.Context, client *txnkv.Client) {
	for ctx.Err() == nil {
		txn, err := client.Begin()
		if err != nil {
			continue
		}
		txn.SetEnable1PC(true)
		if entry, err := txn.Get(ctx, []byte("bob")); err == nil && txn.Set([]byte("bob"), entry.Value) == nil {
			_ = txn.Commit(context.WithoutCancel(ctx))
		}
	}
}

// abandonLock leaves a lock on bob, as a client does that exits in the middle of its commit.
// The lock outlasts the retries that the Rust and Python clients make by themselves.
func abandonLock(t *testing.T, client *txnkv.Client) {
	txn, err := client.Begin()
	require.NoError(t, err)
	require.NoError(t, txn.Set([]byte("bob"), []byte("0")))
	committer, err := transaction.TxnProbe{KVTxn: txn}.NewCommitter(0)
	require.NoError(t, err)
	committer.SetLockTTL(4000)
	require.NoError(t, committer.PrewriteAllMutations(limited(t)))
	committer.CloseTTLManager()
}

func deleteAccounts(t *testing.T, client *txnkv.Client) {
	txn, err := client.Begin()
	require.NoError(t, err)
	require.NoError(t, txn.Delete([]byte("alice")))
	require.NoError(t, txn.Delete([]byte("bob")))
	txn.SetEnable1PC(true)
	require.NoError(t, txn.Commit(limited(t)))
}
