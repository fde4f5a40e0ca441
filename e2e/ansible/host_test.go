package ansible

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// host is a machine that runs until its test ends.
type host struct {
	t                  *testing.T
	name, address, pid string
}

// boot starts kv-NUMBER at 10.0.0.NUMBER.
func boot(t *testing.T, number int) *host {
	h := &host{t: t, name: fmt.Sprintf("kv-%d", number), address: fmt.Sprintf("10.0.0.%d", number)}
	group, folder := filepath.Join(cgroup, h.name), filepath.Join(scratch, h.name)
	require.NoError(t, os.Mkdir(group, 0o755))
	require.NoError(t, os.Mkdir(folder, 0o755))
	cmd := exec.Command("sh", "-ec", `echo $$ >"$0/cgroup.procs"
		exec unshare --mount --pid --fork --kill-child --net --uts --ipc --cgroup ./boot "$@"`, group, h.name, h.address, folder)
	cmd.Stderr = os.Stderr
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := h.try("journalctl --no-pager --lines 25")
			t.Logf("the journal of %s:\n%s", h.name, journal)
		}
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // It reports the kill.
	})

	await(t, h.name+" to have a process", func() (err error) {
		h.pid, err = shell(`grep . "/proc/$1/task/$1/children"`, fmt.Sprint(cmd.Process.Pid))
		return err
	})
	_, err := shell(`ip link add "$1" type veth peer name eth0 netns "$2"; ip link set "$1" master br0`, h.name, h.pid)
	require.NoError(t, err)
	h.connect()
	await(t, h.name+" to boot", func() error {
		// Until systemd runs, the host's root folder is still this machine's.
		if _, err := shell(`grep -qx systemd "/proc/$1/comm"`, h.pid); err != nil {
			return err
		}
		_, err := h.try("systemctl is-active multi-user.target")
		return err
	})
	return h
}

func (h *host) sshFile() string { return filepath.Join(scratch, "hosts", h.address) }

func (h *host) connect() {
	_, err := shell(`ip link set "$1" up; echo "$2" >"$3"`, h.name, h.pid, h.sshFile())
	require.NoError(h.t, err)
}

// disconnect cuts the host off from Ansible and from the other hosts.
func (h *host) disconnect() {
	_, err := shell(`ip link set "$1" down; rm "$2"`, h.name, h.sshFile())
	require.NoError(h.t, err)
}

func (h *host) try(script string) (string, error) {
	cmd := exec.Command("./ssh", h.address, "set -e; "+script)
	cmd.Env = append(os.Environ(), "TEST_HOSTS="+filepath.Dir(h.sshFile()))
	return output(cmd)
}

func (h *host) run(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	require.NoError(h.t, err)
	return out
}

// pids identifies the running processes of a unit on several hosts; a restart changes them.
func pids(unit string, hosts ...*host) (all []string) {
	for _, h := range hosts {
		all = append(all, h.run("systemctl show --value --property MainPID "+unit))
	}
	return all
}

// runs reports whether the unit's process is the program in a package.
func (h *host) runs(unit, deb string) bool {
	want, err := shell(`dpkg-deb --fsys-tarfile "$1" | tar -xO "./usr/bin/$2" | cksum`, deb, unit)
	require.NoError(h.t, err)
	return h.run("cksum </proc/"+pids(unit, h)[0]+"/exe") == want
}

func (h *host) get(port, path string, into any) error {
	return cluster.Call("GET", h.address+":"+port, path, "", into)
}

// pd reads a route of PD's API through the host's member.
func (h *host) pd(route string, into any) {
	h.t.Helper()
	await(h.t, route, func() error { return h.get("2379", "/pd/api/v1/"+route, into) })
}

func (h *host) leadPD() {
	await(h.t, h.name+" to lead PD", func() error {
		return cluster.Call("POST", h.address+":2379", "/pd/api/v1/leader/transfer/"+h.name, "", nil)
	})
}

func (h *host) members() (names []string) {
	var list struct{ Members []struct{ Name string } }
	h.pd("members", &list)
	for _, member := range list.Members {
		names = append(names, member.Name)
	}
	return names
}

// stores describes each store as "ADDRESS ZONE STATE".
func (h *host) stores() (all []string) {
	var list struct {
		Stores []struct {
			Store struct {
				Address string
				State   string `json:"state_name"`
				Labels  []struct{ Value string }
			}
		}
	}
	h.pd("stores?state=0&state=1&state=2", &list)
	for _, s := range list.Stores {
		require.Len(h.t, s.Store.Labels, 1)
		all = append(all, strings.TrimSuffix(s.Store.Address, ":20160")+" "+s.Store.Labels[0].Value+" "+s.Store.State)
	}
	return all
}

func await(t *testing.T, what string, done func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	require.NoError(t, cluster.Poll(ctx, what, done))
}
