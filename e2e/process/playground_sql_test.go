package process

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestPlaygroundSaysWhyTiDBDidNotStart(t *testing.T) {
	port := freePorts(t, 32)
	out, err := ctl(t, "playground", "--data-dir", t.TempDir(), "--stores", "1", "--pd-port", fmt.Sprint(port),
		"--store-port", fmt.Sprint(port+10), "--status-port", fmt.Sprint(port+20),
		"--tidb", "/bin/false", "--tidb-port", fmt.Sprint(port+30), "--tidb-status-port", fmt.Sprint(port+31))
	if err == nil || !strings.Contains(out, "TiDB did not start") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestPlaygroundWithTiDB(t *testing.T) {
	server := os.Getenv("TIDB_SERVER")
	if server == "" {
		t.Skip("set TIDB_SERVER to its path")
	}
	port := freePorts(t, 32)
	p := runPlayground(t, t.TempDir(), port, "--tidb", server,
		"--tidb-port", fmt.Sprint(port+30), "--tidb-status-port", fmt.Sprint(port+31))
	for line := range p.lines {
		if _, command, found := strings.Cut(line, "mysql "); found {
			statements := "create table test.t (n int); insert into test.t values (40), (2); select sum(n) from test.t"
			out, err := exec.Command("mysql", append(strings.Fields(command), "-N", "-e", statements)...).CombinedOutput()
			if err != nil || strings.TrimSpace(string(out)) != "42" {
				t.Errorf("%v: %s", err, out)
			}
			return
		}
	}
	t.Error("the playground ended without printing the mysql command")
}
