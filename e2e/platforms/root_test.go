// Package platforms tests the build and the packages on systems other than the developer's.
package platforms

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

const checkout = "../.."

// run returns a command's standard output, and shows all its output while it runs.
func run(t *testing.T, argv ...string) string {
	t.Helper()
	var out strings.Builder
	log := t.Output()
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = io.MultiWriter(&out, log), log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Run(), "%q", argv[len(argv)-1])
	return strings.TrimSpace(out.String())
}

// bareRoot is a minimal Debian in a folder.  It shares the machine's kernel, and none of its files.
type bareRoot struct {
	t   *testing.T
	dir string
}

func newBareRoot(t *testing.T, suite string) bareRoot {
	if err := exec.Command("unshare", "--mount", "--pid", "--net", "--fork", "true").Run(); err != nil {
		t.Skip("needs root, and the right to make namespaces")
	}
	r := bareRoot{t, t.TempDir()}
	run(t, "tar", "--extract", "--numeric-owner", "-C", r.dir, "--file", run(t, "../setup/debian-root", suite))
	run(t, "cp", "--dereference", "/etc/resolv.conf", "/etc/hosts", r.path("etc"))
	r.sh("root", "apt-get -qq update")
	return r
}

func (r bareRoot) path(name string) string { return filepath.Join(r.dir, name) }

// sh runs a script in the user's home folder.  Its mounts and processes end with it.
func (r bareRoot) sh(user, script string) string {
	r.t.Helper()
	return r.enter("--uts", "", user, script)
}

// offline is like sh, on a network of its own: the manual's fixed ports are free there.
func (r bareRoot) offline(user, script string) string {
	r.t.Helper()
	return r.enter("--net", "ip link set lo up", user, script)
}

func (r bareRoot) enter(namespace, setup, user, script string) string {
	r.t.Helper()
	return run(r.t, "unshare", "--mount", "--pid", "--kill-child", namespace, "bash", "-ec", setup+`
		mount --bind "$0" "$0" && mount -o remount,bind,suid,dev "$0" && cd "$0"
		mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev
		chroot . su --login "$1" --command "set -e; export DEBIAN_FRONTEND=noninteractive; $2"
		exit`, r.dir, user, script)
}

// commands returns the code between two texts of a page of the manual.
func commands(t *testing.T, page, from, to string) (script string) {
	t.Helper()
	for line := range strings.Lines(between(t, page, from, to)) {
		if code, ok := strings.CutPrefix(line, "    "); ok {
			script += code
		}
	}
	require.NotEmpty(t, script, "%s has no commands after %q", page, from)
	return script
}

func between(t *testing.T, page, from, to string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(checkout, page))
	require.NoError(t, err)
	_, rest, hasStart := strings.Cut(string(text), from)
	part, _, hasEnd := strings.Cut(rest, to)
	require.True(t, hasStart && hasEnd, "%s has nothing between %q and %q", page, from, to)
	return part
}
