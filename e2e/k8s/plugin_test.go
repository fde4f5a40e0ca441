package k8s

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"e2e/k8s/testbed"
)

// cloudLogin is a credential plugin that prints the token in the file named by its argument.
const cloudLogin = `#!/bin/sh
set -eu
echo "logging in to $CLOUD" >&2
printf '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "%s"}}' \
  "$(cat "${0%/*}/$1")"
`

const cloudUser = `apiVersion: v1
kind: Config
users:
- name: cloud
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1
      command: ./login
      args: [token]
      env: [{name: CLOUD, value: testbed}]
      interactiveMode: IfAvailable
`

// cloudCluster defines the user a second time; the definition in the first file must win.
const cloudCluster = `apiVersion: v1
kind: Config
current-context: cloud
contexts: [{name: cloud, context: {cluster: cloud, user: cloud}}]
clusters: [{name: cloud, cluster: {server: "https://%s:6443", certificate-authority: ca.pem}}]
users: [{name: cloud, user: {token: wrong}}]
`

// usePluginAsOnACloud runs kubectl tikv against the running cluster "basic" with a token from a
// credential plugin and with two merged kubeconfigs, as on EKS or GKE. It does not change "basic".
func (k *kubernetes) usePluginAsOnACloud() {
	k.Helper()
	k.usePlugin()
	dir := k.TempDir()
	for name, text := range map[string]string{
		"user/login":     cloudLogin,
		"user/config":    cloudUser,
		"cluster/config": fmt.Sprintf(cloudCluster, testbed.ControlIP),
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			k.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			k.Fatal(err)
		}
	}
	k.sh(fmt.Sprintf(`kubectl create serviceaccount cloud
kubectl create role cloud --verb=get,list --resource=tikvclusters,pdmembers,tikvstores,pods,pods/log,events
kubectl create rolebinding cloud --role=cloud --serviceaccount=default:cloud
kubectl create token cloud >%[1]s/user/token
kubectl config view --flatten -o jsonpath='{.clusters[0].cluster.certificate-authority-data}' | base64 -d >%[1]s/cluster/ca.pem`, dir))

	kubectl := fmt.Sprintf("KUBECONFIG=%[1]s/missing:%[1]s/user/config:%[1]s/cluster/config kubectl ", dir)
	expect := func(command string, parts ...string) error {
		out := k.sh(kubectl + command + " || echo failed")
		for _, part := range parts {
			if !strings.Contains(out, part) {
				return fmt.Errorf("kubectl %s: no %q in\n%s", command, part, out)
			}
		}
		return nil
	}
	k.until("kubectl itself to work with these files", func() error {
		return expect("get tikvcluster/basic -o name", "tikvcluster.tikv.org/basic")
	})
	for command, parts := range map[string][]string{
		"tikv status basic":         {"logging in to testbed", "default/basic: ", "basic-tikv-"},
		"tikv logs basic --lines 1": {"==> basic-pd-", "==> basic-tikv-"},
		// The role is read-only, so the refusal shows whose token the plugin sent.
		"tikv resume basic": {"forbidden", "system:serviceaccount:default:cloud"},
	} {
		if err := expect(command, parts...); err != nil {
			k.Error(err)
		}
	}
	k.sh("kubectl delete rolebinding/cloud role/cloud serviceaccount/cloud")
}
