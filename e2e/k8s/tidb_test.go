package k8s

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
	"e2e/sql/tidb"
)

const tidbAddress = "basic-tidb.default.svc.cluster.local:4000"

// TestTiDB runs spec.tidb on a cluster with TLS, with an image of the program at TIDB_SERVER.
func TestTiDB(t *testing.T) {
	program := os.Getenv("TIDB_SERVER")
	if program == "" {
		t.Skip("set TIDB_SERVER to its path")
	}
	k := startKubernetes(t, 25*time.Minute)
	k.loadTiDBImage(program)
	k.installOperator()
	authority, err := cluster.NewTLS(t.TempDir(), "application")
	k.check(err)
	k.secret(authority)
	k.sh(strings.Replace(threeMembers, "spec:\n",
		"spec:\n  tls: {secretName: basic-tls}\n  tidb: {image: 'localhost/tidb-server:test'}\n", 1))

	// Such a table gets its ids from one TiDB server, which the other has to reach.
	k.until("TiDB's service", func() error { _, err := k.sql("select 1"); return err })
	k.mustSQL("create table test.t (id int primary key auto_increment) auto_id_cache = 1")
	k.expectSQL("2", "select count(distinct instance) from information_schema.cluster_statements_summary")
	stop := k.insertRows()

	// Neither mistake costs a server.
	before := k.mustPods()
	k.sh(edit(`{"tidb": {"config": "no-such-key = 1"}}`))
	k.complains("Blocked", "failed with the change: container tidb exited")
	k.sh(edit(`{"tidb": {"config": "port = 3306"}}`))
	k.complains("Blocked", "remove port")
	for name, uid := range before {
		if k.mustPods()[name] != uid {
			t.Errorf("%s was replaced", name)
		}
	}

	k.sh(edit(`{"tidb": {"config": "token-limit = 77"}, "tikv": [{"name": "tikv", "resources": {"requests": {"cpu": "10m"}}}]}`))
	k.until("TiDB's new configuration", func() error {
		var maps struct {
			Items []struct{ Data map[string]string }
		}
		err := k.Get("/api/v1/namespaces/default/configmaps?labelSelector=app.kubernetes.io/component%3Dtidb", &maps)
		if err == nil && (len(maps.Items) != 1 || !strings.Contains(maps.Items[0].Data["config.toml"], "token-limit")) {
			err = fmt.Errorf("in use: %v", maps.Items)
		}
		return err
	})
	k.stores(3)
	k.expectSQL("2", "select count(*) from information_schema.cluster_config where `key` = 'token-limit' and value = '77'")
	order := k.sh("kubectl get pods -l tikv.org/cluster=basic --sort-by=.metadata.creationTimestamp -o name")
	if strings.LastIndex(order, "basic-tikv") > strings.Index(order, "basic-tidb") {
		t.Errorf("TiDB was not replaced after the stores:\n%s", order)
	}
	k.expectSQL(fmt.Sprint(stop()), "select count(*) from test.t")

	k.protectRoot()

	k.sh(edit(`{"tidb": null}`))
	k.sh("kubectl wait pods,services -l app.kubernetes.io/component=tidb --for=delete --timeout=3m")
	k.stores(3)
}

// protectRoot sets and changes root's password, and connects from outside.
func (k *kubernetes) protectRoot() {
	store := func(password string) {
		k.sh("kubectl create secret generic root --from-file=password=/dev/stdin --dry-run=client -o yaml <<'END' | kubectl apply -f -\n" +
			password + "\nEND")
	}
	k.sh(edit(`{"tidb": {"externalService": {"type": "NodePort"}}}`))
	k.complains("Blocked", "needs rootPasswordSecretName")
	k.sh(edit(`{"tidb": {"rootPasswordSecretName": "root"}}`))
	k.complains("Blocked", "set security.cluster-verify-cn")
	k.sh(edit(`{"tidb": {"config": "security.cluster-verify-cn = [\"basic\"]"}}`))
	k.complains("Blocked", "Secret root does not exist")
	k.sh("! kubectl get service basic-tidb-external")

	const first = `it's "ä" \ @:/ -- ;`
	store(first)
	k.stores(3)
	k.failsWith("alert", `curl -sSk --noproxy '*' "https://$(kubectl get pods -l app.kubernetes.io/component=tidb `+
		`--sort-by=.metadata.creationTimestamp -o jsonpath='{.items[-1].status.podIP}'):10080/status"`)
	outside := k.sh(`kubectl get node node-1 -o jsonpath='{.status.addresses[0].address}:'
kubectl get service basic-tidb-external -o jsonpath='{.spec.ports[0].nodePort}'`)
	logIn := func(password, statement string) error {
		config := mysql.NewConfig()
		config.User, config.Passwd, config.Net, config.Addr, config.TLSConfig = "root", password, "tcp", outside, "preferred"
		connector, err := mysql.NewConnector(config)
		k.check(err)
		db := sql.OpenDB(connector)
		defer db.Close()
		_, err = db.ExecContext(k.ctx, statement)
		return err
	}
	k.until("the password", func() error { return logIn(first, "do 1") })
	require.ErrorContains(k, logIn("", "do 1"), "Access denied")

	k.sh(edit(`{"tidb": {"config": "[security]\nauto-tls = true\ncluster-verify-cn = [\"basic\"]"}}`))
	k.awaitObserved()
	k.stores(3)
	k.until("TLS for SQL", func() error { return logIn(first, "set global require_secure_transport = on") })
	store("second")
	k.until("the second password", func() error { return logIn("second", "do 1") })
	k.stores(3)

	k.check(logIn("second", "alter user root identified by 'by hand'"))
	store("third")
	k.complains("Blocked", "a password that the operator does not know")
	store("by hand")
	k.stores(3)
}

func (k *kubernetes) check(err error) {
	k.Helper()
	if err != nil {
		k.Fatal(err)
	}
}

func (k *kubernetes) loadTiDBImage(program string) {
	dir := k.TempDir()
	k.check(os.Symlink(program, filepath.Join(dir, "tidb-server")))
	const dockerfile = "FROM scratch\nCOPY rootfs/ /\nCOPY --chown=65532:65532 data /tmp\nENTRYPOINT [\"/usr/bin/tidb-server\"]\n"
	k.check(os.WriteFile(filepath.Join(dir, "tidb-server.Dockerfile"), []byte(dockerfile), 0o644))
	k.sh(fmt.Sprintf("deploy/images --version test --bin %[1]q --dockerfiles %[1]q --out %[1]q/out", dir))
	k.check(k.Load(k.ctx, filepath.Join(dir, "out/tidb-server.tar")))
}

// sql runs a statement on a new connection through the service.
func (k *kubernetes) sql(statement string) ([]tidb.Row, error) {
	ctx, cancel := context.WithTimeout(k.ctx, 2*time.Minute)
	defer cancel()
	session, err := tidb.Connect(ctx, tidbAddress)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	return session.Query(statement)
}

func (k *kubernetes) mustSQL(statement string) []tidb.Row {
	k.Helper()
	rows, err := k.sql(statement)
	k.check(err)
	return rows
}

// expectSQL waits until a query returns that single value.
func (k *kubernetes) expectSQL(want, query string) {
	k.Helper()
	k.until(query, func() error {
		if got := k.mustSQL(query)[0][0]; got != want {
			return fmt.Errorf("got %s, want %s", got, want)
		}
		return nil
	})
}

// insertRows inserts until the returned function is called, which tells how many.  None may fail.
func (k *kubernetes) insertRows() func() int {
	ctx, cancel := context.WithCancel(k.ctx)
	rows, ended := 0, make(chan struct{})
	go func() {
		defer close(ended)
		for ticks := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-ticks {
			if _, err := k.sql("insert into test.t values ()"); err != nil {
				k.Errorf("insert: %v", err)
			} else {
				rows++
			}
		}
	}()
	stop := func() int { cancel(); <-ended; return rows }
	k.Cleanup(func() { stop() })
	return stop
}
