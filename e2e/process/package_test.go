package process

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	installFromClone = flag.Bool("install-from-clone", false, "also run make install in a fresh clone")
	packagesFolder   = flag.String("packages", "", "test the .deb and the tarball in this folder, instead of making them")
)

func mustRun(t *testing.T, dir string, argv ...string) string {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%v: %s", argv, out)
	return string(out)
}

// checkInstalled runs a playground from the programs under prefix, and checks the files beside them.
func checkInstalled(t *testing.T, prefix string) {
	t.Helper()
	built := *bin
	*bin = filepath.Join(prefix, "bin")
	defer func() { *bin = built }()

	port := freePorts(t, 30)
	p := runPlayground(t, t.TempDir(), port, "--stores", "1")
	p.await(t, "^The cluster is up")
	pd := fmt.Sprintf("--pd=127.0.0.1:%d", port)
	mustRun(t, prefix, ctlPath(), pd, "raw", "put", "hello", "world")
	require.Equal(t, "world\n", mustRun(t, prefix, ctlPath(), pd, "raw", "get", "hello"))
	checkLibraries(t, prefix, fmt.Sprintf("127.0.0.1:%d", port))
	p.interrupt(t)

	// Neither may depend on the system's libstdc++ being as new as the compiler's.
	require.Contains(t, mustRun(t, prefix, "ldd", "bin/tikv-server"), "/lib/tikv-cpp/libstdc++.so.6")
	require.NotContains(t, mustRun(t, prefix, "readelf", "--dynamic", "lib/libtikv.so"), "libstdc++")
	checkHardened(t, *bin, "tikv-server", "pd-server", "tikv-ctl", "kubectl-tikv", "../lib/libtikv.so")
	version, err := os.ReadFile("../../VERSION")
	require.NoError(t, err)
	for _, program := range []string{"tikv-server", "pd-server", "tikv-ctl", "kubectl-tikv"} {
		out := mustRun(t, prefix, "bin/"+program, "--version")
		require.Contains(t, out, strings.TrimSpace(string(version)))
		require.Regexp(t, `(commit|Hash:) +[0-9a-f]{12}\b`, out)
	}
	for _, server := range []string{"tikv-server", "pd-server"} {
		unit, err := os.ReadFile(filepath.Join(prefix, "lib/systemd/system", server+".service"))
		require.NoError(t, err)
		require.Contains(t, string(unit), "ExecStart="+server+" ")
	}
	complete := func(words ...string) []string {
		script := `. "share/bash-completion/completions/$1"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
			_tikv_complete "bin/$1"; echo "${COMPREPLY[@]}"`
		return strings.Fields(mustRun(t, prefix, append([]string{"bash", "-c", script, "bash"}, words...)...))
	}
	require.Equal(t, []string{"playground"}, complete("tikv-ctl", "pl"))
	require.Equal(t, []string{"put"}, complete("tikv-ctl", "--pd", "x:1", "raw", "p"))
	require.Equal(t, []string{"--timeout", "--ttl"}, complete("tikv-ctl", "raw", "put", "--t"))
	require.Contains(t, complete("tikv-server", "--data"), "--data-dir")
}

// checkLibraries builds the examples with pkg-config and with CMake, the one in C++ as a shared library.  The example
// of 0.2.0 must still build with its own CMake file.
func checkLibraries(t *testing.T, prefix, pd string) {
	t.Helper()
	examples, err := filepath.Abs("../../examples")
	require.NoError(t, err)
	mustRun(t, examples, "../e2e/bindings/abi", filepath.Join(prefix, "lib/libtikv.so"))
	require.Equal(t, "alice=90 bob=110\nalice=80 bob=120\nalice=70 bob=130\nalice=60 bob=140\n", mustRun(t, t.TempDir(), "bash", "-ec", `
		export PKG_CONFIG_PATH=$0/lib/pkgconfig LD_LIBRARY_PATH=$0/lib
		cc -Wall -Wextra -Werror -o c "$1/c/transfer.c" $(pkg-config --cflags --libs tikv)
		c++ -std=c++20 -shared -fPIC -Wl,--no-undefined -o plugin.so "$1/cpp/transfer.cc" $(pkg-config --cflags --libs tikv-client)
		c++ -o cpp ./plugin.so
		cmake -S "$1/c" -B build -DCMAKE_PREFIX_PATH="$0" >log
		cmake --build build >log
		git -C "$1/.." archive e77e8b5e examples/cpp | tar -x
		cmake -S examples/cpp -B released -DCMAKE_PREFIX_PATH="$0" >log
		cmake --build released >log
		for program in ./c ./cpp build/transfer released/transfer; do $program "$2"; done`, prefix, examples, pd))
}

func checkLicenses(t *testing.T, prefix string, packages ...string) {
	t.Helper()
	folder := filepath.Join(prefix, "share/doc/tikv-cpp")
	for _, file := range []string{"NOTICE", "third-party/rocksdb/LICENSE.leveldb", "third-party/common-licenses/LGPL-2.1"} {
		require.FileExists(t, filepath.Join(folder, file))
	}
	for _, name := range append(packages, "nlohmann-json3-dev", "unicode-data") {
		require.FileExists(t, filepath.Join(folder, "third-party", name, "copyright"))
	}
}

func TestPackages(t *testing.T) {
	packages := *packagesFolder
	if packages == "" {
		packages = t.TempDir()
		mustRun(t, filepath.Dir(*bin), "cpack", "-B", packages)
	}
	only := func(pattern string) string {
		found, _ := filepath.Glob(filepath.Join(packages, pattern))
		require.Len(t, found, 1, pattern)
		return found[0]
	}
	t.Run("Deb", func(t *testing.T) {
		root := t.TempDir()
		require.Contains(t, mustRun(t, root, "dpkg-deb", "--field", only("*.deb"), "Depends"), "libgrpc")
		mustRun(t, root, "dpkg-deb", "--extract", only("*.deb"), root)
		checkInstalled(t, filepath.Join(root, "usr"))
		checkLicenses(t, filepath.Join(root, "usr"))
	})
	t.Run("Tarball", func(t *testing.T) {
		prefix := t.TempDir()
		mustRun(t, prefix, "tar", "--extract", "--strip-components=1", "--file", only("*.tar.gz"))
		checkInstalled(t, prefix)
		checkLicenses(t, prefix)
	})
	t.Run("Image", func(t *testing.T) {
		out := t.TempDir()
		mustRun(t, ".", "../../deploy/images", "--files-only", "--bin", *bin, "--out", out, "tikv-server")
		checkLicenses(t, out+"/tikv-server/rootfs/usr", "libc6", "tzdata")
	})
}

func TestInstallFromClone(t *testing.T) {
	if !*installFromClone {
		t.Skip("needs -install-from-clone")
	}
	checkout := strings.TrimSpace(mustRun(t, ".", "git", "rev-parse", "--show-toplevel"))
	clone, prefix := t.TempDir(), t.TempDir()
	mustRun(t, clone, "git", "clone", "--quiet", "file://"+checkout, ".")
	mustRun(t, clone, "make", "install", "PREFIX="+prefix)
	require.NoError(t, os.RemoveAll(clone))
	checkInstalled(t, prefix)
}
