// Package testbed boots a real Kubernetes on this machine: etcd, API server, controller manager and
// scheduler as processes, and nodes with kubelet, containerd and kube-proxy in namespaces of their
// own, with a network of their own between them.
//
// The program that calls it must itself run in namespaces of its own, made by
//
//	unshare --net --mount PROGRAM     (go test -exec 'unshare --net --mount', as root)
//
// There it reaches nodes, pods and services by address and by name.  All ends with the program, and
// the machine's own network, mounts and settings stay as they are.
package testbed

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"e2e/process/cluster"
)

// Options describe the cluster to start.
type Options struct {
	Programs string // folder that components/build prints
	Dir      string // data and logs; created; on a disk that can carry an overlayfs
	Nodes    int
	Images   []string // OCI archives that every node gets

	// The zero values describe an ordinary IPv4 cluster.
	NoZones         bool     // Nodes have no zone label.
	Domain          string   // The cluster's DNS domain; default: cluster.local.
	IPFamily        IPFamily // Of nodes, pods and services.
	PrivateRegistry bool     // Nodes must pull Images from Registry, with a password.
	AssignUIDs      bool     // Pods run as AssignedUID and may ask for no other user, as on OpenShift.
	NetworkPolicies bool     // Nodes enforce them with kube-router, which must be on the PATH.
	// LoadBalancer services get addresses, and their external-dns host names under this domain resolve.
	// This program then acts as an outside client: it resolves those names, but not the cluster's.
	ExternalDomain string
}

// Cluster is a running Kubernetes.
type Cluster struct {
	Opts  Options
	Nodes []*Node

	pki         *cluster.TLS
	cgroup      string // below each controller's root
	mounted     []string
	etcd        *cluster.Process
	apiserver   *cluster.Process
	controllers []*cluster.Process // controller manager, scheduler
	registry    *cluster.Process
	client      *http.Client
	running     context.Context // Ends with Stop, and with it the goroutines of `helpers`.
	stop        context.CancelFunc
	helpers     sync.WaitGroup
}

// Start boots the cluster and waits until every node is Ready, names resolve and pods can be made.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	o.Domain, o.IPFamily = cmp.Or(o.Domain, "cluster.local"), cmp.Or(o.IPFamily, IPv4)
	c := &Cluster{Opts: o}
	c.running, c.stop = context.WithCancel(context.Background())
	if len(c.families()) == 0 {
		return c, fmt.Errorf("unknown IP family %q: use %s, %s or %s", o.IPFamily, IPv4, IPv6, DualStack)
	}
	if _, err := exec.LookPath("kube-router"); o.NetworkPolicies && err != nil {
		return c, fmt.Errorf("network policies need K8S_TOOLS=kube-router: %w", err)
	}
	steps := []func(context.Context) error{
		c.ownNamespaces, c.certificates, c.network, c.controlPlane, c.startNodes, c.nodesReady, c.addons,
		c.provideImages, c.provideLoadBalancers, c.assignUIDs,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return c, err
		}
	}
	return c, nil
}

// Stop ends everything, at once.
func (c *Cluster) Stop() error {
	c.stop()
	c.helpers.Wait()
	var errs []error
	for _, n := range c.Nodes {
		errs = append(errs, n.PowerOff())
	}
	for _, p := range append(c.controllers, c.apiserver, c.etcd, c.registry) {
		if p != nil {
			p.Kill()
		}
	}
	return errors.Join(append(errs, removeCgroups(c.cgroup), c.leaveNamespaces())...)
}

// Env is what kubectl, helm and others need in their environment to find the cluster.
func (c *Cluster) Env() []string {
	return []string{"KUBECONFIG=" + c.kubeconfigOf("admin"), "HOME=" + c.Opts.Dir,
		"SSL_CERT_FILE=" + c.PKI("ca.pem"), // For the private registry.
		"PATH=" + c.overrides() + ":" + c.Opts.Programs + ":" + os.Getenv("PATH")}
}

// Override makes shells with Env run the program at path under this name, such as another version of helm.
func (c *Cluster) Override(name, path string) error {
	if err := os.MkdirAll(c.overrides(), 0o755); err != nil {
		return err
	}
	return os.Symlink(path, filepath.Join(c.overrides(), name))
}

func (c *Cluster) overrides() string { return filepath.Join(c.Opts.Dir, "bin") }

// Run carries out a command that knows the cluster, with this standard input, and returns what it
// printed.
func (c *Cluster) Run(ctx context.Context, input string, command ...string) (string, error) {
	cmd := exec.CommandContext(ctx, filepath.Join(c.Opts.Programs, command[0]), command[1:]...)
	cmd.Env = append(os.Environ(), c.Env()...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return string(out), err
}

// Get asks the API server for a path and decodes the answer.
func (c *Cluster) Get(path string, into any) error { return c.call("GET", path, nil, into) }

func (c *Cluster) call(method, path string, body, into any) error {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequest(method, "https://"+ControlIP+":6443"+path, &content)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	reply, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode/100 != 2 {
		text, _ := io.ReadAll(reply.Body)
		return fmt.Errorf("%s %s: %s: %s", method, path, reply.Status, text)
	}
	if into == nil {
		return nil
	}
	return json.NewDecoder(reply.Body).Decode(into)
}

// Load gives every node these OCI archives.
func (c *Cluster) Load(ctx context.Context, archives ...string) error {
	failed := make(chan error)
	for _, n := range c.Nodes {
		go func() {
			var err error
			for i := 0; i < len(archives) && err == nil; i++ {
				err = n.Load(ctx, archives[i])
			}
			failed <- err
		}()
	}
	var errs []error
	for range c.Nodes {
		errs = append(errs, <-failed)
	}
	return errors.Join(errs...)
}

// nodesReady waits until the API server has heard from every node's kubelet.
func (c *Cluster) nodesReady(ctx context.Context) error {
	return cluster.Poll(ctx, "all nodes to be Ready", func() error {
		ready, err := c.ReadyNodes()
		if err == nil && ready != len(c.Nodes) {
			err = fmt.Errorf("%d of %d", ready, len(c.Nodes))
		}
		return err
	})
}

// ReadyNodes counts them.
func (c *Cluster) ReadyNodes() (int, error) {
	var list struct {
		Items []struct {
			Status struct {
				Conditions []struct{ Type, Status string }
			}
		}
	}
	if err := c.Get("/api/v1/nodes", &list); err != nil {
		return 0, err
	}
	ready := 0
	for _, node := range list.Items {
		for _, condition := range node.Status.Conditions {
			if condition.Type == "Ready" && condition.Status == "True" {
				ready++
			}
		}
	}
	return ready, nil
}

// addons are what a cluster needs beside its own programs: name service and disks.
func (c *Cluster) addons(ctx context.Context) error {
	for _, name := range []string{"dns.yaml", "disks.yaml"} {
		text, err := render(name, c)
		if err != nil {
			return err
		}
		if _, err := c.Run(ctx, text, "kubectl", "apply", "-f", "-"); err != nil {
			return err
		}
	}
	c.provideDisks()
	_, err := c.Run(ctx, "", "kubectl", "-n", "kube-system", "rollout", "status", "deployment/coredns",
		"--timeout="+until(ctx).String())
	return err
}

// until is the time that ctx leaves, at least a second.
func until(ctx context.Context) time.Duration {
	end, limited := ctx.Deadline()
	if !limited {
		return time.Hour
	}
	return max(time.Second, time.Until(end).Round(time.Second))
}
