package k8s

import (
	"archive/tar"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"io"
	"os"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
)

// planted is in every secret and key that a report must not have.  Encoded keys are cut into groups of 8 bytes.
const planted = "Plant3d"

// plantedPod looks like a job of the cluster, except that the operator does not manage it.  It keeps failing
// with an error that quotes a key.
const plantedPod = `kubectl apply -f - <<END
apiVersion: v1
kind: Pod
metadata:
  name: leaky
  labels: {tikv.org/cluster: basic}
  annotations: {example.com/note: Plant3d}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: ctl
      image: $(kubectl get pods -l tikv.org/cluster=basic,app.kubernetes.io/component=pd -o jsonpath='{.items[0].spec.containers[0].image}')
      command: [tikv-ctl, 'the key "Plant3d"']
      env: [{name: INNOCENT, value: Plant3d}]
      terminationMessagePolicy: FallbackToLogsOnError
---
apiVersion: v1
kind: Event
metadata: {name: leaky}
involvedObject: {kind: Pod, name: leaky, namespace: default}
message: 'cannot reach https://me:Plant3d@minio or s3://bucket?secret-access-key=Plant3d for keys such as "Plant3d"'
---
apiVersion: v1
kind: Secret
metadata: {name: leaky, labels: {tikv.org/cluster: basic}}
stringData: {note: Plant3d}
END`

// checkReport plants secrets and keys in the running cluster "basic", and makes reports as its owner, in the
// operator's pod, and with few rights.  A region boundary stays.
func (k *kubernetes) checkReport() {
	k.usePlugin()
	pd := k.sh("kubectl get pods -l tikv.org/cluster=basic,app.kubernetes.io/component=pd -o jsonpath='{.items[0].metadata.name}'")
	ctl := "kubectl exec " + pd + " -- tikv-ctl "
	k.sh(plantedPod)
	k.sh("until " + ctl + "pd get regions | grep -i " + hex.EncodeToString([]byte(planted)) + "; do " +
		ctl + "region split-at --txn " + planted + " || true; sleep 1; done")
	// From the second restart on, the kubelet leaves the containers alone for 20 seconds.
	k.sh(`until [ "$(kubectl get pod leaky -o jsonpath='{..restartCount}')" -ge 2 ]; do sleep 1; done`)
	k.sh("until kubectl logs leaky --previous | grep " + planted + "; do sleep 1; done")

	for _, command := range []string{"kubectl tikv report -o report.tar.gz", commandsOf(k.T, pluginPage, "report")[0]} {
		files := k.report(command)
		// The kubelet has the previous container only while the pod waits for its next restart.
		for deadline := time.Now().Add(5 * time.Minute); files["logs/leaky/ctl.previous.log"] == "" && time.Now().Before(deadline); {
			files = k.report(command)
		}
		for name, text := range map[string]string{
			"status.txt": "default/basic", "objects/tikvcluster.json": "clusterID", "objects/pods.json": "INNOCENT",
			"events.json": "cannot reach", "pd/stores.json": "basic-tikv-", "pd/first-regions.json": "(redacted)",
			"logs/" + pd + "/pd.log": "[INFO]", "logs/leaky/ctl.previous.log": "(redacted)",
		} {
			assert.Contains(k, files[name], text, "%s of %s\n%s", name, command, files["README.txt"])
		}
		assert.NotRegexp(k, `(?m)^(pd/|operator/(pods|logs:|.*/operator\.log))`, files["README.txt"])
	}
	k.checkReportWithFewRights()
	k.sh("kubectl delete pod/leaky event/leaky secret/leaky")
}

func (k *kubernetes) checkReportWithFewRights() {
	files := k.report(`kubectl create role reporter --verb=get,list --resource=tikvclusters,pods
kubectl create rolebinding reporter --role=reporter --user=reporter
until kubectl auth can-i list pods --as=reporter; do sleep 1; done
kubectl config view --flatten | sed 's/^  user:$/&\n    as: reporter/' >config
kubectl tikv report --kubeconfig=config -o report.tar.gz
kubectl delete rolebinding/reporter role/reporter`)
	assert.Contains(k, files["objects/pods.json"], "basic-pd-")
	for _, line := range []string{`events.json: .*forbidden`, `pd.log: .*forbidden`, `pd/\*.json: .*pods/exec`, `--operator-namespace`} {
		assert.Regexp(k, line, files["README.txt"])
	}
}

// checkReportWithoutPD needs the cluster "basic" with its PD down.
func (k *kubernetes) checkReportWithoutPD() {
	files := k.report("kubectl tikv report -o report.tar.gz")
	assert.Contains(k, files["README.txt"], "pd/*.json: ")
	assert.NotEmpty(k, files["logs/basic-tikv-0/tikv.log"])
}

// report runs commands that write report.tar.gz, and returns its files.  None may have anything private.
func (k *kubernetes) report(commands string) map[string]string {
	k.Helper()
	dir := k.TempDir()
	k.sh("cd " + dir + "; " + formVariables + commands)
	private := []string{planted, hex.EncodeToString([]byte(planted)), "PRIVATE KEY"}
	var secrets struct {
		Items []struct{ Data map[string][]byte }
	}
	k.check(k.Get("/api/v1/namespaces/default/secrets", &secrets))
	for _, secret := range secrets.Items {
		for _, value := range secret.Data {
			if len(value) >= len(planted) {
				private = append(private, string(value), base64.StdEncoding.EncodeToString(value))
			}
		}
	}
	files := k.unpackReport(dir + "/report.tar.gz")
	for name, text := range files {
		text = strings.ToLower(text)
		for _, word := range private {
			if at := strings.Index(text, strings.ToLower(word)); at >= 0 {
				k.Errorf("%s has something private: %.400s", name, text[max(0, at-200):])
			}
		}
	}
	return files
}

func (k *kubernetes) unpackReport(path string) map[string]string {
	file, err := os.Open(path)
	k.check(err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	k.check(err)
	files := map[string]string{}
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		k.check(err)
		data, err := io.ReadAll(archive)
		k.check(err)
		files[strings.TrimPrefix(header.Name, "tikv-report/")] = string(data)
	}
}
