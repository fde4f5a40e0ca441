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

// Stand-ins for apt and the tools play a system that has none of the packages yet.
func TestSystemsAreJudgedByTheirTools(t *testing.T) {
	for name, c := range map[string]struct{ cmake, compiler, refusal string }{
		"new tools":     {"cmake version 4.4.4", "g++ (GCC) 16.2.1 20261104 (Red Hat 16.2.1-1)", ""},
		"Debian 12":     {"cmake version 3.25.1", "g++ (Debian 12.2.0-14+deb12u1) 12.2.0", `cmake 4\.4 and this system has 3\.25\.1`},
		"a newer CMake": {"cmake version 4.5.2", "g++ (Debian 14.2.0-19) 14.2.0", `g\+\+ 16 and this system has 14\.2\.0`},
		"no compiler":   {"cmake version 4.4.4", "", `g\+\+ 16 and this system has none`},
	} {
		dir := t.TempDir()
		for program, script := range map[string]string{"apt-get": "true", "dpkg-query": "false", "id": "echo 0",
			"cmake": fmt.Sprintf("echo %q", c.cmake), "g++": fmt.Sprintf("echo %q", c.compiler)} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+script), 0o755))
		}
		env := []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "SKIP_DEPS=", "MAKEFLAGS=", "CXX="}
		if c.refusal != "" {
			for _, target := range []string{"run", "test"} {
				out, err := attempt(env, "make", "-s", "-C", checkout, target)
				require.Error(t, err, name)
				require.Regexp(t, "^A native build needs "+c.refusal+".*install-compiler.*\nmake.*Error 1\n$", out)
			}
			env = append(env, "SKIP_DEPS=1")
		}
		out, err := attempt(env, "make", "-s", "-C", checkout, "deps")
		require.NoError(t, err, "%s: %s", name, out)
	}
	out, err := attempt([]string{"PATH=" + t.TempDir(), "SKIP_DEPS="}, "bash", checkout+"/e2e/setup/install-packages", "cmake")
	require.Error(t, err)
	require.Regexp(t, `apt-get, which this system lacks.*Dockerfile.*SKIP_DEPS=1\.\n`, out)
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

// deploy/release strips the programs and records their checksums, and then each test group runs the build again.
func TestProgramsAreLinkedOnce(t *testing.T) {
	toolchain, err := filepath.Abs(checkout + "/cmake/Toolchain.cmake")
	require.NoError(t, err)
	for name, stage := range map[string]string{"Release": "", "Optimized": "use"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			project := fmt.Sprintf("cmake_minimum_required(VERSION 4.4)\nproject(p CXX)\ninclude(%q)\nadd_executable(p p.cc)\n", toolchain)
			require.NoError(t, os.WriteFile(dir+"/CMakeLists.txt", []byte(project), 0o644))
			require.NoError(t, os.WriteFile(dir+"/p.cc", []byte("int main() {}\n"), 0o644))
			run(t, "cmake", "-G", "Ninja", "-S", dir, "-B", dir+"/build", "-DTIKV_PGO="+stage)
			run(t, "cmake", "--build", dir+"/build")
			run(t, "strip", "--strip-debug", dir+"/build/bin/p")
			out, err := attempt(nil, "cmake", "--build", dir+"/build")
			require.NoError(t, err, out)
			require.Contains(t, out, "no work to do")
		})
	}
}
