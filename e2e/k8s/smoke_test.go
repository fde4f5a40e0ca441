// Package k8s tries the operator, the charts and the images on a real Kubernetes.
package k8s

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/k8s/testbed"
	"e2e/process/cluster"
)

// kubernetes is a cluster with the images under test, and a person who types commands there.
type kubernetes struct {
	*testing.T
	*testbed.Cluster
	ctx context.Context
}

func startKubernetes(t *testing.T, limit time.Duration, changes ...func(*testbed.Options)) *kubernetes {
	t.Helper()
	archives, err := filepath.Glob(*images)
	if err != nil || len(archives) == 0 || *programs == "" {
		t.Fatalf("-images=%s names none (%v), or -programs is missing: run `make e2e-k8s`", *images, err)
	}
	dir, err := os.MkdirTemp("", "k8s-")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	begin := time.Now()
	options := testbed.Options{Programs: *programs, Dir: dir, Nodes: 3, Images: archives}
	for _, change := range changes {
		change(&options)
	}
	c, err := testbed.Start(ctx, options)
	k := &kubernetes{t, c, ctx}
	t.Cleanup(func() {
		cancel()
		if t.Failed() {
			k.describe()
		}
		if err := c.Stop(); err != nil {
			t.Errorf("stopping Kubernetes: %v", err)
		}
		if t.Failed() {
			t.Logf("data and logs are in %s", dir)
		} else {
			os.RemoveAll(dir)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d nodes with our images after %s", options.Nodes, time.Since(begin).Round(time.Millisecond))
	return k
}

// sh types commands at the root of this repository.
func (k *kubernetes) sh(text string) string {
	k.Helper()
	begin := time.Now()
	cmd := exec.CommandContext(k.ctx, "bash", "-euo", "pipefail", "-c", text)
	cmd.Dir, cmd.Env = "../..", append(os.Environ(), k.Env()...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		k.Fatalf("%v of\n%s\n%s", err, text, out)
	}
	first, _, _ := strings.Cut(text, "\n")
	k.Logf("%6.1f s  %s\n%.2000s", time.Since(begin).Seconds(), first, out)
	return string(out)
}

// describe tells what a person would look at first.
func (k *kubernetes) describe() {
	for _, command := range []string{
		"kubectl get tikv,pods,pvc -A -o wide", "kubectl get events -A --sort-by=.lastTimestamp | tail -n 40",
		"kubectl get tikvclusters -A -o yaml",
		"kubectl logs -n tikv-operator --prefix --tail=40 -l app.kubernetes.io/name=tikv-operator",
	} {
		cmd := exec.Command("bash", "-c", command)
		cmd.Env = append(os.Environ(), k.Env()...)
		out, _ := cmd.CombinedOutput()
		k.Logf("%s\n%s", command, out)
	}
}

// readme returns the commands of a chapter of README.md.
func readme(t *testing.T, chapter string) []string {
	t.Helper()
	return commandsOf(t, "README.md", chapter)
}

func commandsOf(t *testing.T, page, chapter string) []string {
	t.Helper()
	blocks, err := cluster.Commands("../../"+page, chapter)
	if err != nil {
		t.Fatal(err)
	}
	return blocks
}

// installOperator runs README.md's first command.
func (k *kubernetes) installOperator() {
	k.Helper()
	install, _, _ := strings.Cut(readme(k.T, "Run it on Kubernetes")[0], "\n\n")
	k.sh(install)
}

// TestSmoke goes README.md's way to a cluster, word for word, and then does what its owner will do.
func TestSmoke(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute)
	var said string
	for _, block := range readme(t, "Run it on Kubernetes") {
		said = k.sh(block)
	}
	if !strings.Contains(said, "world") {
		t.Fatalf("README.md's last command does not read what was written: %s", said)
	}
	watched := k.watchSafety()
	k.refuses()
	load := startLoad(t, pdAddress, 15*time.Second)

	k.sh("kubectl scale tikvgroup/basic-tikv --replicas=4")
	k.stores(4)
	load.progress(t)
	k.sh("kubectl scale tikvgroup/basic-tikv --replicas=3")
	k.stores(3)
	load.progress(t)

	k.restart()
	k.stores(3)
	load.progress(t)
	load.stop(t)
	watched()

	k.sh("kubectl patch tikvcluster/basic --type=merge -p '{\"spec\": {\"deletionPolicy\": \"Delete\"}}'")
	k.sh("kubectl delete tikvcluster/basic --timeout=2m")
	k.sh("kubectl wait pods -l tikv.org/cluster=basic --for=delete --timeout=2m")
	k.sh("helm uninstall tikv-operator --namespace tikv-operator --wait")
}

// restart has every instance restarted, one at a time.
func (k *kubernetes) restart() {
	k.Helper()
	before, err := k.pods()
	if err != nil {
		k.Fatal(err)
	}
	k.sh("kubectl annotate --overwrite tikvcluster/basic tikv.org/restarted-at=" + time.Now().UTC().Format(time.RFC3339))
	k.until("all pods anew", func() error {
		now, err := k.pods()
		for name, uid := range before {
			if err == nil && (now[name] == "" || now[name] == uid) {
				err = fmt.Errorf("%s has not been restarted", name)
			}
		}
		return err
	})
}

// The cluster of README.md, seen from outside.
const (
	pdAddress = "basic-pd.default.svc.cluster.local:2379"
	tikvPath  = "/apis/tikv.org/v1alpha2/namespaces/default/"
	podsPath  = "/api/v1/namespaces/default/pods?labelSelector=tikv.org/cluster%3Dbasic"
)

// item is what matters here of any object.
type item struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct{ Offline bool }
	Status   struct {
		Leaders    int
		Stores     struct{ Ready, Total int }
		Conditions []struct{ Type, Status, Message string }
	}
}

func (i item) condition(name string) (status, message string) {
	for _, c := range i.Status.Conditions {
		if c.Type == name {
			return c.Status, c.Message
		}
	}
	return "Unknown", ""
}

// stores waits until the cluster has so many stores, all ready, and the operator has nothing to do.
func (k *kubernetes) stores(n int) {
	k.Helper()
	k.until(fmt.Sprintf("%d stores at rest", n), func() error {
		var all struct{ Items []item }
		if err := k.Get(tikvPath+"tikvstores", &all); err != nil {
			return err
		}
		var basic item
		if err := k.Get(tikvPath+"tikvclusters/basic", &basic); err != nil {
			return err
		}
		ready, _ := basic.condition("Ready")
		progressing, step := basic.condition("Progressing")
		if len(all.Items) != n || basic.Status.Stores.Ready != n || ready != "True" || progressing != "False" {
			return fmt.Errorf("%d stores, %d ready; cluster ready: %s; progressing: %s, %s", len(all.Items),
				basic.Status.Stores.Ready, ready, progressing, step)
		}
		return nil
	})
}

// pods are those of the cluster, by name, with their identities.
func (k *kubernetes) pods() (map[string]string, error) {
	var all struct{ Items []item }
	err := k.Get(podsPath, &all)
	pods := map[string]string{}
	for _, pod := range all.Items {
		pods[pod.Metadata.Name] = pod.Metadata.UID
	}
	return pods, err
}

// until waits, and says how long it took.
func (k *kubernetes) until(what string, f func() error) {
	k.Helper()
	begin := time.Now()
	if err := cluster.Poll(k.ctx, what, f); err != nil {
		k.Fatal(err)
	}
	k.Logf("%6.1f s  %s", time.Since(begin).Seconds(), what)
}
