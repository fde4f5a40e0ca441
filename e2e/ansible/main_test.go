// Package ansible runs the playbooks of deploy/ansible against hosts in local namespaces, each with its
// own systemd and dpkg database.
package ansible

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

var (
	bin     = flag.String("bin", "../../build/release/bin", "folder of the programs, in a build folder that cpack can package")
	oldBin  = flag.String("old-bin", "", "folder of older programs to upgrade from")
	debFile = flag.String("package", "", "a .deb to use instead of running cpack")
	verbose = flag.Bool("show-output", false, "log the output of every playbook run")
)

// What the outer process passes to the one that runs the tests.
var (
	ansibleBin = os.Getenv("TEST_ANSIBLE_BIN")
	scratch    = os.Getenv("TEST_SCRATCH")
	cgroup     = os.Getenv("TEST_CGROUP")
)

// Packages with different programs and the same version number.
var oldPackage, newPackage = filepath.Join(scratch, "old.deb"), filepath.Join(scratch, "new.deb")

const isolate = "unshare --net --mount --pid --fork --kill-child --mount-proc"

var cannotIsolate error

// requireNamespaces must begin every test that creates hosts.
func requireNamespaces(t *testing.T) {
	t.Helper()
	if cannotIsolate != nil {
		t.Skip("needs root and the right to create namespaces: ", cannotIsolate)
	}
}

// TestMain runs the tests again in new namespaces, so that all hosts, mounts and links end with them.
func TestMain(m *testing.M) {
	flag.Parse()
	var err error
	if scratch == "" {
		if _, cannotIsolate = shell(isolate + " mount -t tmpfs tmpfs /mnt"); cannotIsolate != nil {
			os.Exit(m.Run())
		}
		err = runIsolated()
	} else if err = prepare(); err == nil {
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func runIsolated() (err error) {
	tools, err := shell("../setup/ansible 2>/dev/null || ../setup/ansible")
	if err != nil {
		return err
	}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Outlive the tests, to clean up.
	dir, err := os.MkdirTemp("", "ansible-test")
	if err != nil {
		return err
	}
	defer os.Remove(dir)
	group, err := newCgroup()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, removeCgroup(group)) }()

	argv := append(strings.Fields(isolate), os.Args...)
	tests := exec.Command(argv[0], argv[1:]...)
	tests.Env = append(os.Environ(), "TEST_ANSIBLE_BIN="+tools, "TEST_SCRATCH="+dir, "TEST_CGROUP="+group)
	tests.Stdout, tests.Stderr = os.Stdout, os.Stderr
	tests.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return tests.Run()
}

// newCgroup creates a control group below our own, in the hierarchy that systemd uses.
func newCgroup() (string, error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	root, line := "/sys/fs/cgroup/systemd", `name=systemd:(.*)`
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		root, line = "/sys/fs/cgroup", `(?m)^0::(.*)`
	}
	path := regexp.MustCompile(line).FindSubmatch(own)
	if path == nil {
		return "", fmt.Errorf("this process is in no control group below %s", root)
	}
	return os.MkdirTemp(filepath.Join(root, string(path[1])), "ansible-test")
}

func removeCgroup(group string) error {
	var groups []string
	err := filepath.WalkDir(group, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			groups = append(groups, path)
		}
		return err
	})
	for _, path := range slices.Backward(groups) {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// prepare creates the network and both packages.  Without -old-bin, the old programs are the new ones
// with a byte appended.
func prepare() error {
	_, err := shell(`
		scratch=$1 bin=$2 old_bin=$3 package=$4
		mount -t tmpfs tmpfs "$scratch"
		mkdir "$scratch/hosts"
		ip link set lo up
		ip link add br0 type bridge
		ip addr add 10.0.0.254/24 dev br0
		ip link set br0 up

		if [ -z "$package" ]; then
			cpack -G DEB -B "$scratch/cpack" --config "$bin/../CPackConfig.cmake" -D CPACK_STRIP_FILES=ON
			package=$(echo "$scratch"/cpack/*.deb)
		fi
		dpkg-deb --raw-extract "$package" "$scratch/tree"
		dpkg-deb -Znone --build "$scratch/tree" "$scratch/new.deb"
		for program in "$scratch"/tree/usr/bin/*; do
			if [ -n "$old_bin" ]; then strip -o "$program" "$old_bin/${program##*/}"; else echo >>"$program"; fi
		done
		rm "$scratch/tree/DEBIAN/md5sums"
		dpkg-deb -Znone --build "$scratch/tree" "$scratch/old.deb"`, scratch, *bin, *oldBin, *debFile)
	return err
}

// shell runs a script and returns its trimmed output.
func shell(script string, args ...string) (string, error) {
	return output(exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...))
}

func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
	}
	return strings.TrimSpace(string(out)), err
}
