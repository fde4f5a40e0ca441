package testbed

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"e2e/process/cluster"
)

// The configuration of everything that runs, as templates over a Node or the Cluster.
//
//go:embed config
var config embed.FS

// Node is a machine of the cluster: namespaces of its own, and in them containerd, kubelet and
// kube-proxy.
type Node struct {
	Name, IP, PodCIDR string // The addresses are of the primary family.
	Dir               string // what it has on disk
	Cgroup            string
	Cluster           *Cluster

	number int // from 1
	init   *cluster.Process
}

// startNodes starts them all at once; they wait for the API server by themselves.
func (c *Cluster) startNodes(context.Context) error {
	var err error
	if c.cgroup, err = ownCgroup(); err != nil {
		return err
	}
	for i := range c.Opts.Nodes {
		if _, err := c.AddNode(i + 1); err != nil {
			return err
		}
	}
	return nil
}

// AddNode starts machine number n (from 1).
func (c *Cluster) AddNode(number int) (*Node, error) {
	name := fmt.Sprintf("node-%d", number)
	n := &Node{Name: name, IP: c.primary().node(number), PodCIDR: c.primary().nodePods(number),
		Dir: filepath.Join(c.Opts.Dir, name), Cgroup: c.cgroup + "/" + name, Cluster: c, number: number}
	if err := c.identity(n.User(), "system:nodes", name, n.IP); err != nil {
		return nil, err
	}
	if err := c.plug(n); err != nil {
		return nil, err
	}
	if err := n.configure(); err != nil {
		return nil, err
	}
	c.Nodes = append(c.Nodes, n)
	return n, n.PowerOn()
}

// User is the name by which the API server knows the node.
func (n *Node) User() string { return "system:node:" + n.Name }

// Zone is the failure domain that the node's label names, unless Options.NoZones is set.
func (n *Node) Zone() string { return fmt.Sprintf("zone-%d", n.number) }

// PKI is the path of a file that the templates name.
func (c *Cluster) PKI(file string) string { return filepath.Join(c.Opts.Dir, "pki", file) }

// configure writes the files of config/node into the node's folder.
func (n *Node) configure() error {
	return fs.WalkDir(config, "config/node", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := render(strings.TrimPrefix(path, "config/"), n)
		if err != nil {
			return err
		}
		return writeFile(filepath.Join(n.Dir, strings.TrimPrefix(path, "config/node/")), text)
	})
}

// PowerOn starts the node, with what it has on disk.
func (n *Node) PowerOn() error {
	// Groups of the last run would hold up the kubelet's start by half a minute.
	if err := errors.Join(removeCgroups(n.Cgroup), makeCgroups(n.Cgroup)); err != nil {
		return err
	}
	// Not `ip netns exec`: it would mount a /sys without control groups.
	n.init = cluster.Command(n.Name, filepath.Join(n.Dir, "log"), "nsenter", "--net=/run/netns/"+n.Name,
		"unshare", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc",
		"bash", filepath.Join(n.Dir, "init.sh"))
	return n.init.Start()
}

// PowerOff ends all that runs on the node, at once.
func (n *Node) PowerOff() error {
	if n.init == nil {
		return nil
	}
	n.init.Kill()
	_ = n.Thaw() // What is frozen does not die.
	return removeCgroups(n.Cgroup)
}

// Load gives the node an OCI archive.
func (n *Node) Load(ctx context.Context, archive string) error {
	path, err := filepath.Abs(archive)
	if err != nil {
		return err
	}
	return cluster.Poll(ctx, "containerd of "+n.Name, func() error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		out, err := n.Command(ctx, "ctr", "-n", "k8s.io", "images", "import", "--digests=false", path).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// Command runs on the node: in its namespaces, with its files.
func (n *Node) Command(ctx context.Context, command ...string) *exec.Cmd {
	enter := []string{"--target", n.firstProcess(), "--mount", "--uts", "--ipc", "--net", "--pid"}
	return exec.CommandContext(ctx, "nsenter", append(enter, command...)...)
}

// firstProcess is number 1 there, by the number that it has here: the child of unshare.
func (n *Node) firstProcess() string {
	pid := n.init.Pid()
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	return strings.TrimSpace(string(children))
}

// render fills a file of config/.
func render(name string, data any) (string, error) {
	text, err := config.ReadFile("config/" + name)
	if err != nil {
		return "", err
	}
	parsed, err := template.New(name).Option("missingkey=error").Parse(string(text))
	if err != nil {
		return "", err
	}
	var out strings.Builder
	err = parsed.Execute(&out, data)
	return out.String(), err
}
