package platforms

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func attempt(env []string, argv ...string) (string, error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestUnsupportedSystem(t *testing.T) {
	for _, system := range []string{"ID=ubuntu\nVERSION_ID=24.04", "ID=debian\nVERSION_ID=11", "ID=arch", ""} {
		file := filepath.Join(t.TempDir(), "os-release")
		if system != "" { // macOS has no such file.
			require.NoError(t, os.WriteFile(file, []byte(system), 0o644))
		}
		env := []string{"OS_RELEASE=" + file, "SKIP_DEPS=", "MAKEFLAGS="}
		for _, target := range []string{"run", "test"} {
			out, err := attempt(env, "make", "-s", "-C", checkout, target)
			require.Error(t, err)
			require.Regexp(t, `^A native build needs Debian 12 or 13 .*Dockerfile.*SKIP_DEPS=1\.\nmake.*Error 1\n$`, out)
		}
		out, err := attempt(env, "make", "-s", "-C", checkout, "deps", "SKIP_DEPS=1")
		require.NoError(t, err, out)
	}
}

func TestRocksDBOrigins(t *testing.T) {
	dir := t.TempDir()
	run(t, "bash", "-ec", `cd "$0"; mkdir rocksdb-1; touch rocksdb-1/README; tar czf 'the source.tgz' rocksdb-1; echo x >other.tgz`, dir)
	archive, err := os.ReadFile(dir + "/the source.tgz")
	require.NoError(t, err)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	// The only mirror that apt knows has dropped the file.
	require.NoError(t, os.WriteFile(dir+"/sources.list", []byte("deb "+server.URL+"/debian bookworm main\n"), 0o644))
	require.NoError(t, os.WriteFile(dir+"/apt.conf", fmt.Appendf(nil, "Dir::Etc %q;\n", dir), 0o644))

	for name, c := range map[string]struct{ file, upstream, failure string }{
		"Upstream":    {upstream: "/the%20source.tgz"},
		"File":        {file: dir + "/the source.tgz"},
		"Unavailable": {upstream: "/other.tgz", failure: "/debian/pool/.*wrong checksum.*ROCKSDB_ARCHIVE"},
		"WrongFile":   {file: dir + "/other.tgz", failure: "its SHA-256 is"},
		"MissingFile": {file: dir + "/none.tgz", failure: "is not a file"},
	} {
		t.Run(name, func(t *testing.T) {
			cache := t.TempDir()
			out, err := attempt([]string{"APT_CONFIG=" + dir + "/apt.conf", "ROCKSDB_ARCHIVE=" + c.file},
				"cmake", "-Dversion=1", fmt.Sprintf("-Dsha256=%x", sha256.Sum256(archive)), "-Dupstream="+server.URL+c.upstream,
				"-Dcache="+cache, "-Dsource="+cache+"/source", "-P", checkout+"/cmake/RocksDBDownload.cmake")
			require.FileExists(t, dir+"/the source.tgz")
			if c.failure == "" {
				require.NoError(t, err, out)
				require.FileExists(t, cache+"/source/README")
			} else {
				require.Error(t, err)
				require.Regexp(t, c.failure, strings.Join(strings.Fields(out), " "))
				require.NoDirExists(t, cache+"/source")
			}
		})
	}
}
