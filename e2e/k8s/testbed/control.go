package testbed

import (
	"context"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"e2e/process/cluster"
)

// Who talks to the API server, and the groups that give them their rights.
var clients = []struct{ name, group string }{
	{"admin", "system:masters"},
	{"kube-apiserver-kubelet-client", "system:masters"},
	{"system:kube-controller-manager", ""},
	{"system:kube-scheduler", ""},
	{"system:kube-proxy", ""},
	{"front-proxy-client", ""},
	{"service-accounts", ""}, // Signs their tokens.
}

func (c *Cluster) certificates(context.Context) error {
	dir := filepath.Join(c.Opts.Dir, "pki")
	err := os.MkdirAll(dir, 0o755)
	if err != nil {
		return err
	}
	if c.pki, err = cluster.NewTLS(dir, "kube-apiserver"); err != nil {
		return err
	}
	// The same once more, with all names that it is called by.
	if _, _, err := c.pki.SignFor(pkix.Name{CommonName: "kube-apiserver"}, ControlIP, c.primary().api, "127.0.0.1",
		"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc",
		"kubernetes.default.svc."+c.Opts.Domain); err != nil {
		return err
	}
	for _, client := range clients {
		if err := c.identity(client.name, client.group); err != nil {
			return err
		}
	}
	c.client = &http.Client{Timeout: 10 * time.Second,
		Transport: cluster.TransportWith(c.pki.CA, c.cert("admin"), c.key("admin"))}
	return nil
}

// identity makes a certificate and a kubeconfig for a user, and for a server with that name.
func (c *Cluster) identity(name, group string, hosts ...string) error {
	subject := pkix.Name{CommonName: name}
	if group != "" {
		subject.Organization = []string{group}
	}
	if _, _, err := c.pki.SignFor(subject, hosts...); err != nil {
		return err
	}
	text := fmt.Sprintf(`apiVersion: v1
kind: Config
clusters: [{name: testbed, cluster: {server: "https://%s:6443", certificate-authority: %s}}]
users: [{name: %q, user: {client-certificate: %q, client-key: %q}}]
contexts: [{name: testbed, context: {cluster: testbed, user: %q}}]
current-context: testbed
`, ControlIP, c.pki.CA, name, c.cert(name), c.key(name), name)
	return os.WriteFile(c.kubeconfigOf(name), []byte(text), 0o600)
}

func (c *Cluster) cert(name string) string         { return c.PKI(name + ".pem") }
func (c *Cluster) key(name string) string          { return c.PKI(name + "-key.pem") }
func (c *Cluster) kubeconfigOf(name string) string { return c.PKI(name + ".kubeconfig") }
func (c *Cluster) scratchOf(process string) string { return filepath.Join(c.Opts.Dir, process, "data") }

func (c *Cluster) daemon(name string, args ...string) *cluster.Process {
	return cluster.Command(name, filepath.Join(c.Opts.Dir, name), filepath.Join(c.Opts.Programs, name), args...)
}

// controlPlane starts etcd and the API server, waits for them, then starts those who work with it: on
// an empty etcd they would find their rights missing, and end.
func (c *Cluster) controlPlane(ctx context.Context) error {
	c.etcd, c.apiserver = c.etcdProcess(), c.apiserverProcess()
	c.controllers = []*cluster.Process{c.controllerManager(), c.scheduler()}
	for _, p := range []*cluster.Process{c.etcd, c.apiserver} {
		if err := p.Start(); err != nil {
			return err
		}
	}
	up, giveUp := context.WithCancel(ctx)
	defer giveUp()
	err := cluster.Poll(up, "the API server", func() error {
		if !c.apiserver.Running() {
			giveUp()
		}
		return c.call("GET", "/readyz", nil, nil)
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, c.apiserver.Tail())
	}
	for _, p := range c.controllers {
		if err := p.Start(); err != nil {
			return err
		}
	}
	return cluster.Poll(ctx, "the default service account", func() error {
		return c.Get("/api/v1/namespaces/default/serviceaccounts/default", nil)
	})
}

func (c *Cluster) etcdProcess() *cluster.Process {
	const clients, peers = "http://127.0.0.1:2379", "http://127.0.0.1:2380"
	return c.daemon("etcd", "--data-dir="+c.scratchOf("etcd"), "--unsafe-no-fsync",
		"--listen-client-urls="+clients, "--advertise-client-urls="+clients,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
}

func (c *Cluster) apiserverProcess() *cluster.Process {
	return c.daemon("kube-apiserver",
		"--etcd-servers=http://127.0.0.1:2379", "--advertise-address="+c.primary().control, "--secure-port=6443",
		"--service-cluster-ip-range="+c.perFamily(func(a addresses) string { return a.services }),
		"--allow-privileged=true",
		"--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction",
		"--client-ca-file="+c.pki.CA, "--cert-dir="+c.scratchOf("kube-apiserver"),
		"--tls-cert-file="+c.cert("kube-apiserver"), "--tls-private-key-file="+c.key("kube-apiserver"),
		"--service-account-issuer=https://kubernetes.default.svc."+c.Opts.Domain,
		"--service-account-key-file="+c.cert("service-accounts"),
		"--service-account-signing-key-file="+c.key("service-accounts"),
		"--kubelet-client-certificate="+c.cert("kube-apiserver-kubelet-client"),
		"--kubelet-client-key="+c.key("kube-apiserver-kubelet-client"),
		"--kubelet-certificate-authority="+c.pki.CA, "--kubelet-preferred-address-types=InternalIP",
		"--requestheader-client-ca-file="+c.pki.CA, "--requestheader-allowed-names=front-proxy-client",
		"--requestheader-username-headers=X-Remote-User", "--requestheader-group-headers=X-Remote-Group",
		"--requestheader-extra-headers-prefix=X-Remote-Extra-",
		"--proxy-client-cert-file="+c.cert("front-proxy-client"),
		"--proxy-client-key-file="+c.key("front-proxy-client"), "--enable-aggregator-routing=true",
		// Pods leave a lost node after ten seconds, not five minutes.
		"--default-not-ready-toleration-seconds=10", "--default-unreachable-toleration-seconds=10")
}

func (c *Cluster) controllerManager() *cluster.Process {
	return c.daemon("kube-controller-manager", append(c.controllerFlags("kube-controller-manager"),
		"--service-account-private-key-file="+c.key("service-accounts"), "--root-ca-file="+c.pki.CA,
		"--use-service-account-credentials=true", "--allocate-node-cidrs=false",
		"--flex-volume-plugin-dir="+c.scratchOf("kube-controller-manager"),
		"--node-monitor-period=1s", "--node-monitor-grace-period=12s")...)
}

func (c *Cluster) scheduler() *cluster.Process {
	return c.daemon("kube-scheduler", c.controllerFlags("kube-scheduler")...)
}

// controllerFlags are common to those who work for the API server.
func (c *Cluster) controllerFlags(name string) []string {
	config := c.kubeconfigOf("system:" + name)
	return []string{"--kubeconfig=" + config, "--authentication-kubeconfig=" + config,
		"--authorization-kubeconfig=" + config, "--leader-elect=false", "--bind-address=127.0.0.1",
		"--cert-dir=" + c.scratchOf(name), "--kube-api-qps=500", "--kube-api-burst=1000"}
}
