package platforms

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	bin  = flag.String("bin", "../../build/release/bin", "folder of the programs, in a build folder that cpack can package")
	warm = flag.Bool("warm", false, "start with a copy of this user's compiler caches, which saves time and proves less")
)

// checkPutAndGet starts a playground with one command, and runs the others once it is up.
func (r bareRoot) checkPutAndGet(user, start, use string) {
	r.t.Helper()
	out := r.offline(user, fmt.Sprintf(`
		: >/tmp/playground.log
		{ %s
		} >/tmp/playground.log 2>&1 &
		until grep -q 'The cluster is up' /tmp/playground.log; do
			kill -0 $! || { cat /tmp/playground.log; exit 1; }
			sleep 0.2
		done
		%s`, start, use))
	require.Contains(r.t, strings.Split(out, "\n"), "world")
}

// The packages and the copied programs start with no libraries but those that their guides install.
func TestDebianPackages(t *testing.T) {
	const guide = "docs/start/installing.md"
	files := t.TempDir()
	run(t, "env", "-C", filepath.Dir(*bin), "cpack", "-B", files)
	run(t, "rm", "-r", files+"/_CPack_Packages")
	run(t, "cp", "-r", *bin+"/pd-server", *bin+"/tikv-server", *bin+"/tikv-ctl", *bin+"/../lib/tikv-cpp/libstdc++.so.6",
		checkout+"/deploy/systemd", files)
	for name, install := range map[string]string{
		"Deb":     commands(t, guide, "## From the .deb", "\n## ") + "kubectl-tikv --version",
		"Tarball": commands(t, guide, "## From the tarball", "\n## ") + "kubectl-tikv --version",
		"Systemd": between(t, "docs/deploy/systemd.md", "```sh\n", "```"),
	} {
		t.Run(name, func(t *testing.T) {
			r := newBareRoot(t, "bookworm")
			run(t, "cp", "-r", files+"/.", r.path("root"))
			r.sh("root", install)
			r.checkPutAndGet("root", commands(t, guide, "## Check the", "Then,"), commands(t, guide, "Then,", "For a real"))
		})
	}
}

// newcomer follows the README up to a put and a get, as a user with sudo and a clone of HEAD.
func newcomer(t *testing.T, suite string) bareRoot {
	r := newBareRoot(t, suite)
	r.sh("root", `apt-get -qq install --no-install-recommends git make sudo
		useradd --create-home --shell /bin/bash user
		echo 'user ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/user`)
	run(t, "git", "clone", "--quiet", "--no-hardlinks", checkout, r.path("home/user/tikv"))
	if *warm {
		cache := r.path("home/user/.cache")
		require.NoError(t, os.MkdirAll(cache+"/tikv-cpp", 0o755))
		run(t, "cp", "-a", run(t, "../setup/cache-dir")+"/rocksdb", cache+"/tikv-cpp")
		run(t, "cp", "-a", run(t, "ccache", "--get-config", "cache_dir"), cache+"/ccache")
	}
	r.sh("root", "chown -R user: /home/user")
	run(t, "sh", "-c", `cp "$(command -v micromamba)" "$0"`, r.path("usr/local/bin"))
	r.sh("user", "cd tikv\n"+commands(t, "docs/start/platforms.md", "## The compiler", "\n## "))

	r.sh("user", "cd tikv; time make programs") // The first half of `make run`, which needs the network.
	r.checkPutAndGet("user", "cd tikv; make run", "cd tikv\n"+commands(t, "README.md", "In another terminal:", "If you kill"))
	r.checkLacks("clang|libcpprest|libbenchmark|golang")
	return r
}

func (r bareRoot) checkLacks(packages string) {
	r.t.Helper()
	require.Empty(r.t, r.sh("root", `dpkg-query -W -f '${Package}\n' | sed -nE '/^(`+packages+`)/p'`))
}

func TestDebian12(t *testing.T) {
	r := newcomer(t, "bookworm")
	r.sh("user", "cd tikv; time CI=true make test")
	r.checkLacks("clang|chromium|openjdk|rustc|nodejs")
}

func TestDebian13(t *testing.T) {
	newcomer(t, "trixie")
}
