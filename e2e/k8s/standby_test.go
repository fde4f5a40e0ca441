package k8s

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"e2e/process/dataset"
)

const standbyPage = "recover/standby-kubernetes.md"

// TestStandby follows the runbook, and deletes the primary's namespace under load.
func TestStandby(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute)
	k.usePlugin()
	k.startBucket()
	k.sh("kubectl create namespace shop; kubectl config set-context --current --namespace=shop")
	k.sh(readme(t, "Run it on Kubernetes")[0])
	table := k.fillTable("basic-pd.shop.svc:2379")
	bank := k.startBank(k.txnClient("basic-pd.shop.svc:2379"))
	k.follow("recover/backup.md", "Back up on Kubernetes")
	k.follow(standbyPage, "Prepare the primary")
	require.Regexp(t, `Following +\d+ `, k.follow(standbyPage, "Create the standby"))
	t.Log(k.sh("kubectl get tikvbackupschedules; kubectl tikv status -n standby"))

	standby := k.txnClient("basic-pd.standby.svc:2379")
	k.readAlong("at rest", bank, standby)
	_, err := transfer(k.ctx, standby)
	require.ErrorContains(t, err, "standby")
	k.refused(`patch -n standby tikvcluster/basic --type=merge --patch={"spec":{"bootstrap":null}}`, "", "cannot be removed")

	k.check(table.Delete(k.ctx, dataset.Span(0, 100)))
	k.check(table.Put(k.ctx, dataset.Span(50, 500)))
	k.sh("kubectl delete pods -l app.kubernetes.io/component=ctl; kubectl tikv backup basic")
	k.sh(`kubectl scale -n standby tikvgroup/basic-tikv --replicas=4; kubectl tikv restart -n standby basic
		kubectl wait -n standby tikvcluster/basic --for=condition=Ready=false --timeout=1m
		kubectl wait -n standby tikvcluster/basic --for=jsonpath='{.status.stores.ready}'=4 --timeout=8m
		kubectl wait -n standby tikvcluster/basic --for=condition=Ready --timeout=8m`)
	read := k.readAlong("after a full backup, scaling and restarts", bank, standby)

	k.switchThereAndBack(bank, standby)

	k.sh(edit(`{"deletionPolicy": "Delete"}`) + "; kubectl annotate pvc --all tikv.org/allow-deletion=true")
	k.sh("kubectl delete namespace shop --timeout=4m; kubectl config set-context --current --namespace=standby")
	bank.stop()
	orphaned := k.audit(standby)
	require.GreaterOrEqual(t, orphaned, read)
	begin := time.Now()
	require.Contains(t, k.follow(standbyPage, "Promote it"), "accepts writes")
	took := time.Since(begin).Round(time.Millisecond)
	kept := k.audit(standby)
	require.GreaterOrEqual(t, kept, orphaned)
	lost, span := bank.beyond(kept)
	t.Logf("the promotion took %s; it kept %d transfers and lost the last %d, made in %s", took, kept, lost, span)
	table.Client = standby
	k.check(table.CheckScans(k.ctx, false))

	k.sh(edit(`{"bootstrap": {"standby": {"promote": null}}}`)) // As the old manifest has it.
	_, err = transfer(k.ctx, standby)
	k.check(err)
	require.Contains(t, k.follow(standbyPage, "Protect the new primary"), "is complete: full")
	require.Contains(t, k.follow(standbyPage, "Promote it"), "promoted already")
	require.Equal(t, kept+1, k.audit(standby))
	k.beginAndEndContinuousBackup()
}

func (k *kubernetes) switchThereAndBack(b *bank, standby *dataset.Txn) {
	k.sh(`kubectl config set-context --current --namespace=standby
		` + strings.Split(commandsOf(k.T, "docs/recover/backup.md", "Back up on Kubernetes")[1], "kubectl wait")[0] + `
		kubectl patch tikvbackupschedule nightly --type=merge -p 'spec: {continuous: true}'
		kubectl config set-context --current --namespace=shop`)
	k.follow(standbyPage, "Switch over")
	made, _ := b.beyond(0)
	require.GreaterOrEqual(k, k.audit(standby), made)
	const follows = "kubectl wait tikvcluster/basic --for=jsonpath='{.status.standby.phase}'=Following --timeout=3m"
	k.sh(follows + "; kubectl wait -n standby tikvbackupschedule nightly --for=jsonpath='{.status.continuous.time}' --timeout=3m")
	require.NotContains(k, k.sh("kubectl tikv promote basic"), "are lost")
	k.sh(follows + " -n standby; kubectl delete -n standby tikvbackupschedule nightly")
	k.sh("kubectl wait -n standby tikvcluster/basic --for=condition=Ready --timeout=3m") // It refuses reads until then.
	k.readAlong("after switching there and back", b, standby)
}

// readAlong audits the standby until it has 200 transfers that are yet to be made, and returns its last count.
func (k *kubernetes) readAlong(when string, b *bank, standby *dataset.Txn) (count int) {
	k.Helper()
	made, _ := b.beyond(0)
	var lags []time.Duration
	k.until("the standby to follow", func() error {
		before := count
		count = k.audit(standby)
		require.GreaterOrEqual(k, count, before)
		_, lag := b.beyond(count)
		lags = append(lags, lag)
		if count < made+200 {
			return fmt.Errorf("it has %d of %d transfers", count, made+200)
		}
		return nil
	})
	slices.Sort(lags)
	k.Logf("%s, %d reads were %s behind at the median and %s at most", when, len(lags), lags[len(lags)/2], lags[len(lags)-1])
	return count
}

func (k *kubernetes) beginAndEndContinuousBackup() {
	k.sh(commandsOf(k.T, "docs/recover/backup.md", "Back up on Kubernetes")[1])
	k.follow(standbyPage, "Prepare the primary")
	const ask = "curl -fsS --noproxy '*' basic-pd.standby.svc:2379/pd/api/v1/"
	require.Contains(k, k.sh(ask+"gc/status"), "backup-log")
	k.sh(`kubectl delete tikvbackupschedule nightly
		while kubectl get tikvcluster/basic -o jsonpath='{.status.continuousBackup}' | grep .; do sleep 1; done`)
	require.Equal(k, "{}", strings.TrimSpace(k.sh(ask+"backup/status")))
	require.NotContains(k, k.sh(ask+"gc/status"), "backup-log")
}
