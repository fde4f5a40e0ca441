package k8s

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"e2e/k8s/testbed"
)

// TestPush runs `make push` against an empty registry with TLS and a password, and then the commands that it prints.
func TestPush(t *testing.T) {
	k := startKubernetes(t, 10*time.Minute, func(o *testbed.Options) {
		o.Nodes, o.PrivateRegistry, o.Images = 1, true, nil // One node, as kind has.
	})
	k.Setenv("REGISTRY_AUTH_FILE", filepath.Join(t.TempDir(), "auth.json"))
	push := fmt.Sprintf("make --no-print-directory push REGISTRY=%s/team/kv IMAGES=%q", testbed.Registry, filepath.Dir(*images))
	login := fmt.Sprintf(" login %s --username %s --password-stdin <<<%s", testbed.Registry, testbed.RegistryUser, testbed.RegistryPassword)
	require.Contains(t, k.sh("! "+push), "could not push "+testbed.Registry)
	k.sh("skopeo" + login)
	require.Contains(t, k.sh("! "+push), "could not push the chart")
	k.sh("helm registry" + login)
	_, printed, _ := strings.Cut(k.sh(push), "To install them:\n")
	install := strings.Split(strings.TrimSpace(printed), "\n")
	require.Len(t, install, 2)

	k.createPullSecrets()
	k.sh(install[0] + " --set 'imagePullSecrets[0].name=registry'")
	k.sh(install[1] + " --set 'cluster.imagePullSecrets[0].name=registry'")
	k.stores(3)
	require.Contains(t, k.sh("helm test --logs basic"), "\nok")
	require.Contains(t, k.sh("! kubectl exec basic-pd-0 -- tikv-ctl raw get helm-test 2>&1"), "does not exist")
	require.Contains(t, k.follow("deploy/kubernetes-install.md", "The kubectl plugin"), "basic-tikv-2")
}

// createPullSecrets creates the secret "registry" in the namespaces of the operator and of the cluster.
func (k *kubernetes) createPullSecrets() {
	k.Helper()
	k.sh("kubectl create namespace tikv-operator")
	for _, namespace := range []string{"tikv-operator", "default"} {
		k.sh(fmt.Sprintf("kubectl create secret docker-registry registry --namespace=%s --docker-server=%s "+
			"--docker-username=%s --docker-password=%s", namespace, testbed.Registry, testbed.RegistryUser, testbed.RegistryPassword))
	}
}
