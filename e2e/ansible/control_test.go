package ansible

import (
	"bufio"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// The commands of docs/deploy/ansible.md.
const (
	copyExample  = "cp inventory.example.yml inventory.yml"
	deploy       = "ansible-playbook deploy.yml"
	upgrade      = "ansible-playbook upgrade.yml"
	removeStore  = "ansible-playbook decommission.yml -e store="
	removeMember = "ansible-playbook decommission.yml -e member="
	removeTiDB   = "ansible-playbook decommission.yml -e tidb="
)

func TestDocumentedCommands(t *testing.T) {
	page, err := os.ReadFile("../../docs/deploy/ansible.md")
	require.NoError(t, err)
	var commands []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllSubmatch(page, -1) {
		commands = append(commands, strings.Split(string(block[1]), "\n")...)
	}
	require.Equal(t, []string{copyExample, deploy, upgrade, removeStore + "kv-1", removeMember + "kv-1", removeTiDB + "kv-1"}, commands)
}

type mapping = map[string]any

// control is the control node: a copy of deploy/ansible, and an inventory that starts as the example.
type control struct {
	t        *testing.T
	dir      string
	hosts    mapping // The variables of each host.
	vars     mapping
	pd, tikv []string
	tidb     []string // Without hosts, the inventory has no such group.
}

func newControl(t *testing.T) *control {
	c := &control{t: t, dir: filepath.Join(scratch, t.Name())}
	example, err := shell(`cp -r ../../deploy/ansible "$1"; cd "$1"; `+copyExample+"; cat inventory.yml", c.dir)
	require.NoError(t, err)
	var groups map[string]struct{ Hosts, Vars mapping }
	require.NoError(t, yaml.Unmarshal([]byte(example), &groups))
	c.hosts, c.vars = groups["all"].Hosts, groups["all"].Vars
	c.pd, c.tikv = slices.Sorted(maps.Keys(groups["pd"].Hosts)), slices.Sorted(maps.Keys(groups["tikv"].Hosts))
	return c
}

// newSingleHost returns a control node whose inventory has one PD member and one store, both on the host.
func newSingleHost(t *testing.T, h *host) *control {
	c := newControl(t)
	c.hosts, c.pd, c.tikv = mapping{h.name: mapping{"ansible_host": h.address}}, []string{h.name}, []string{h.name}
	c.vars["tikv_package"] = newPackage
	set(c.vars, "tikv_store_config", "storage", "reserve-space", "0KiB")
	return c
}

// set changes a nested variable; the last argument is the value.
func set(vars any, path ...any) {
	m, key := vars.(mapping), path[0].(string)
	if len(path) == 2 {
		m[key] = path[1]
		return
	}
	if m[key] == nil {
		m[key] = mapping{}
	}
	set(m[key], path[1:]...)
}

func (c *control) writeInventory() {
	text, err := yaml.Marshal(mapping{"all": mapping{"hosts": c.hosts, "vars": c.vars}})
	require.NoError(c.t, err)
	// The groups come first, because Ansible orders hosts by their first mention.
	groups := "pd: {hosts: {" + strings.Join(c.pd, ", ") + "}}\ntikv: {hosts: {" + strings.Join(c.tikv, ", ") + "}}\n"
	if len(c.tidb) > 0 {
		groups += "tidb: {hosts: {" + strings.Join(c.tidb, ", ") + "}}\n"
	}
	require.NoError(c.t, os.WriteFile(filepath.Join(c.dir, "inventory.yml"), append([]byte(groups), text...), 0o644))
}

// run runs a command, and calls watch with each line of its output.  If that returns true, the command is killed.
func (c *control) run(command string, watch func(line string) (kill bool)) (string, error) {
	c.writeInventory()
	ssh, err := filepath.Abs("ssh")
	require.NoError(c.t, err)
	cmd := exec.Command("sh", "-c", "exec "+command+" 2>&1")
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + ansibleBin + ":/usr/bin:/usr/sbin", "HOME=" + c.dir, "TMPDIR=" + c.dir, "LC_ALL=C.UTF-8",
		"ANSIBLE_HOME=" + c.dir + "/.ansible", "ANSIBLE_REMOTE_TMP=/tmp/.ansible", "ANSIBLE_REMOTE_USER=root",
		"ANSIBLE_SSH_EXECUTABLE=" + ssh, "ANSIBLE_SSH_TRANSFER_METHOD=piped", "ANSIBLE_SSH_USETTY=false",
		"TEST_HOSTS=" + filepath.Join(scratch, "hosts")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := cmd.StdoutPipe()
	require.NoError(c.t, err)
	start := time.Now()
	require.NoError(c.t, cmd.Start())
	var out strings.Builder
	for lines := bufio.NewReader(pipe); ; {
		line, err := lines.ReadString('\n')
		out.WriteString(line)
		if err != nil {
			break
		}
		if watch != nil && watch(line) {
			require.NoError(c.t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
			break
		}
	}
	err = cmd.Wait()
	c.t.Logf("%s: %.0f s, error: %v", command, time.Since(start).Seconds(), err)
	if *verbose {
		c.t.Log(out.String())
	}
	return out.String(), err
}

func (c *control) succeeds(command string) string {
	c.t.Helper()
	out, err := c.run(command, nil)
	require.NoError(c.t, err, out)
	require.NotContains(c.t, out, "WARNING]", out)
	return out
}

func (c *control) changesNothing(command string) {
	c.t.Helper()
	out := c.succeeds(command)
	require.True(c.t, strings.Contains(out, "changed=0") && !changes.MatchString(out), out)
}

var changes = regexp.MustCompile(`changed=[1-9]`)

// fails requires that the command's last failure mentions the reason.
func (c *control) fails(command, reason string) {
	c.t.Helper()
	out, err := c.run(command, nil)
	require.Error(c.t, err, out)
	// A task that has run out of retries prints no error.
	last := max(strings.LastIndex(out, "[ERROR]"), strings.LastIndex(out, "\nfatal: ["))
	require.GreaterOrEqual(c.t, last, 0, out)
	task := out[max(0, strings.LastIndex(out[:last], "TASK [")):]
	require.True(c.t, strings.Contains(strings.Join(strings.Fields(task), " "), reason), "no %q at the end of\n%s", reason, out)
}
