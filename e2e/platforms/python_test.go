package platforms

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// readmeProgram returns the README's Python for a new cluster, and a check of each run's output.
func readmeProgram(t *testing.T) (string, func(output string)) {
	c, err := cluster.Start(t.Context(), cluster.Options{Bin: *bin, Dir: t.TempDir(), PDs: 1, Stores: 1})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	program := between(t, "README.md", "```python\n", "```") + `
import asyncio, tikvdb.aio
async def main():
    async with tikvdb.aio.connect("127.0.0.1:2379") as db, db.watch(snapshot=True) as watch:
        assert (await anext(watch)).rows[0].key == b"alice"
asyncio.run(main())`
	moved := 0
	return strings.ReplaceAll(program, "127.0.0.1:2379", c.PDAddrs()), func(output string) {
		moved += 10
		require.Equal(t, fmt.Sprintf("{b'alice': b'%d', b'bob': b'%d'}", 100-moved, 100+moved), output)
	}
}

// Both ways start from HEAD, and the package must not need its source afterwards.
func TestPythonFromSource(t *testing.T) {
	program, check := readmeProgram(t)
	clone := t.TempDir()
	run(t, "git", "clone", "--quiet", checkout, clone)
	var pythons []string
	for _, source := range []string{clone + "/client/python", "git+file://" + clone + "#subdirectory=client/python"} {
		venv := t.TempDir()
		run(t, "python3", "-m", "venv", venv)
		run(t, "env", "CXX=c++", venv+"/bin/pip", "install", "--quiet", "--no-cache-dir", source) // ccache knows that name.
		pythons = append(pythons, venv+"/bin/python")
	}
	require.NoError(t, os.RemoveAll(clone))
	for _, python := range pythons {
		check(run(t, python, "-c", program))
	}
}

func TestPythonWheelInABareRoot(t *testing.T) {
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Skip("needs micromamba")
	}
	wheels, _ := filepath.Glob(checkout + "/build/wheel/*.whl")
	require.Len(t, wheels, 1, "run make wheel")
	r := newBareRoot(t, "bookworm")
	r.checkLacks("libabsl|libprotobuf|libssl|libnghttp|python")
	program, check := readmeProgram(t)
	run(t, "cp", wheels[0], r.path("root"))
	require.NoError(t, os.WriteFile(r.path("root/program.py"), []byte(program), 0o644))
	run(t, "micromamba", "create", "--quiet", "--yes", "--channel", "conda-forge", "--prefix", r.path("opt/python"), "python=3.15", "pip")
	// Without conda-forge's libstdc++, the wheel meets Debian's older one.
	check(r.sh("root", `rm -f /opt/python/lib/libstdc++*
		/opt/python/bin/python -m pip install --quiet --no-index ./*.whl
		/opt/python/bin/python program.py`))
}
