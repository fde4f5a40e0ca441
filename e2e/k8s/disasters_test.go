package k8s

import (
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/config"

	"e2e/k8s/testbed"
	"e2e/process/dataset"
	"e2e/process/minio"
)

// follow types the commands of a chapter in docs/, and returns what they print.
func (k *kubernetes) follow(page, chapter string) (printed string) {
	k.Helper()
	for _, block := range commandsOf(k.T, "docs/"+page, chapter) {
		printed += k.sh(block)
	}
	return printed
}

func (k *kubernetes) txnClient(pd string) *dataset.Txn {
	k.Helper()
	client, err := dataset.NewTxn(pd, kvrpcpb.APIVersion_V1)
	k.check(err)
	k.Cleanup(func() { client.Close() })
	return client
}

func (k *kubernetes) fillTable(pd string) *dataset.Table {
	k.Helper()
	table := dataset.NewTable("rows", k.txnClient(pd), 10_000, dataset.Mixed)
	k.check(table.Put(k.ctx, dataset.Span(0, table.Len())))
	return table
}

// startBucket starts an S3 server, and sets the variables that the manual's commands use.
func (k *kubernetes) startBucket() {
	k.Setenv("S3_ENDPOINT", minio.Start(k.T, testbed.ControlIP+":9000").Endpoint)
	k.Setenv("AWS_ACCESS_KEY_ID", minio.AccessKey)
	k.Setenv("AWS_SECRET_ACCESS_KEY", minio.SecretKey)
}

// TestBackups deletes a cluster's namespace, and gets every key back from the bucket alone.
func TestBackups(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute)
	k.usePlugin()
	k.startBucket()
	k.sh("kubectl create namespace shop; kubectl config set-context --current --namespace=shop")
	k.sh(readme(t, "Run it on Kubernetes")[0])
	k.sh(readme(t, "Run it on Kubernetes")[1]) // It must leave no raw key.
	table := k.fillTable("basic-pd.shop.svc:2379")
	require.Contains(t, k.follow("recover/backup.md", "Back up on Kubernetes"), "is complete: full")

	k.check(table.Delete(k.ctx, dataset.Span(0, 100)))
	k.check(table.Put(k.ctx, dataset.Span(50, 500)))
	last := k.sh("kubectl get tikvbackupschedule nightly -o jsonpath='{.status.restorableTo}'")
	require.NotEmpty(t, last)
	require.NotEmpty(t, k.sh("kubectl get tikvbackupschedule nightly -o jsonpath='{.status.lastFullSuccessTime}'"))
	k.sh(`kubectl patch tikvbackupschedule nightly --type=merge -p '{"spec": {"incrementalEvery": "10s", "schedule": "@yearly", "timeZone": "Europe/Berlin"}}'`)
	k.sh("until kubectl get tikvbackups | grep 'Complete *incremental'; do sleep 1; done")
	t.Log(k.sh("kubectl get tikvbackups,tikvbackupschedules"))

	k.sh(edit(`{"deletionPolicy": "Delete"}`) + "; kubectl annotate pvc --all tikv.org/allow-deletion=true")
	k.sh("kubectl delete namespace shop --timeout=4m; kubectl config set-context --current --namespace=default")
	k.follow("recover/backup.md", "Restore on Kubernetes")
	k.expectField("tikvcluster/basic", ".status.restore.phase", "Complete")
	table.Client = k.txnClient(pdAddress)
	k.check(table.CheckScans(k.ctx, false))

	// A cluster of the same name finds the volumes of the first restore.
	k.sh(edit(`{"deletionPolicy": "Delete"}`) + "; kubectl delete tikvcluster/basic secret/bucket --cascade=foreground --timeout=4m")
	create, _, _ := strings.Cut(commandsOf(t, "docs/recover/backup.md", "Restore on Kubernetes")[0], "kubectl wait")
	k.sh(strings.Replace(create, "restore: {", `restore: {time: "`+strings.TrimSpace(last)+`", `, 1))
	k.complains("Blocked", "the kept claims")
	k.sh(edit(`{"bootstrap": {"restore": {"time": null}}}`) + "; kubectl wait tikvcluster/basic --for=condition=Ready --timeout=4m")
	require.Contains(t, k.sh("kubectl get tikvcluster/basic -o jsonpath='{.status.restore.message}'"), "nothing was restored")
	k.checkReport()
}

// TestRecoveries follows both runbooks on a cluster with TLS and encryption, and rotates its key.
func TestRecoveries(t *testing.T) {
	const pd = "basic-pd.default.svc:2379"
	k := startKubernetes(t, 20*time.Minute)
	k.usePlugin()
	k.installOperator()
	k.sh(`for n in 1 2; do kubectl create secret generic key-$n --from-literal=key="$(openssl rand -hex 32)"; done`)
	k.sh(strings.Replace(threeMembers, "spec:\n", "spec:\n  tls: {}\n  encryption: {secretName: key-1}\n", 1))
	defer config.UpdateGlobal(func(c *config.Config) { c.Security = k.securityFromSecret("basic-client") })()
	table := k.fillTable(pd)
	lose := func(instances ...string) {
		k.sh("kubectl tikv pause; " + deleteClaims(instances...) + "; kubectl delete pods --grace-period=1 " + strings.Join(instances, " ") + "; kubectl tikv resume")
	}
	k.Setenv("CLUSTER", "basic")
	k.Setenv("LOST", "basic-tikv-1 basic-tikv-2")
	require.Contains(t, k.sh("! kubectl tikv rebuild-pd --yes"), "PD is serving")
	require.Contains(t, k.sh("! kubectl tikv recover-quorum $LOST --yes"), "is not lost")
	require.Contains(t, k.recoverPlainly("rebuild-pd"), "PD is serving")
	t.Run("plain forms", comparePlainForms)
	k.useReadingForms()
	k.checkReport()

	lose("basic-pd-0", "basic-pd-1", "basic-pd-2")
	k.complains("Blocked", "kubectl tikv rebuild-pd basic")
	k.checkReportWithoutPD()
	require.Contains(t, k.follow("recover/lost-pd.md", "On Kubernetes"), "Rebuilt cluster")
	k.check(table.CheckScans(k.ctx, false))

	lose("basic-tikv-1", "basic-tikv-2")
	k.complains("Blocked", "kubectl tikv recover-quorum basic-tikv-1 basic-tikv-2")
	require.Contains(t, k.recoverPlainly("recover-quorum"), "Dry run: nothing was changed")
	k.report("kubectl tikv report -o report.tar.gz") // That job has printed the regions' boundaries.
	require.Contains(t, k.follow("recover/lost-quorum.md", "On Kubernetes"), "writes that did not reach store")
	k.check(table.CheckScans(k.ctx, false))

	k.sh(edit(`{"encryption": {"secretName": "key-2"}}`))
	k.complains("Blocked", "still need the key in secret key-1")
	k.sh(edit(`{"encryption": {"previousSecretName": "key-1"}}`))
	k.awaitObserved()
	k.stores(3)
	k.sh("kubectl delete secret key-1; kubectl delete pod basic-tikv-0")
	k.sh("until kubectl wait pod basic-tikv-0 --for=condition=Ready; do sleep 1; done")
	k.check(table.CheckScans(k.ctx, false))
	k.sh(`volumes=$(kubectl get pv -o jsonpath='{..local.path}'); find $volumes -name key.dict | grep .; ! grep -rl rows/0000 $volumes`)
}
