package ansible

import (
	"crypto/x509/pkix"
	"database/sql"
	"os"
	"strings"
	"syscall"
	"testing"

	"e2e/process/cluster"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

const (
	passwordWord = "swordfish" // However the password is escaped, a leak shows this.
	rootPassword = passwordWord + ` '"\%s $HOME é`
)

// TestTiDBRefusals: an incomplete inventory stops the run before it changes a host.  This needs no TiDB.
func TestTiDBRefusals(t *testing.T) {
	requireNamespaces(t)
	t.Parallel()
	h := boot(t, 7)
	c := newSingleHost(t, h)
	c.fails(removeTiDB+h.name, "with one of tidb")
	c.tidb, c.vars["tikv_tidb_version"] = []string{h.name}, "v1.2.3"
	c.fails(deploy, "tiup install tidb:v1.2.3")
	_, err := shell(`install -D /bin/false "$1/.tiup/components/tidb/v1.2.3/tidb-server"`, c.dir)
	require.NoError(t, err)
	c.fails(deploy, "Set tikv_tidb_root_password")
	c.vars["tikv_tidb_allow_empty_password"] = true
	c.useTLS(h)
	c.fails(deploy, "Set security.cluster-verify-cn")
	h.run("test ! -e /etc/tikv")
}

// sqlCluster has TLS, one host with all three servers, and one with only TiDB.
type sqlCluster struct {
	*control
	first, second *host
}

func TestTiDB(t *testing.T) {
	program := os.Getenv("TIDB_SERVER")
	if program == "" {
		t.Skip("set TIDB_SERVER to its path")
	}
	requireNamespaces(t)
	t.Parallel()
	first := boot(t, 8)
	s := sqlCluster{newSingleHost(t, first), first, boot(t, 9)}
	s.hosts[s.second.name] = mapping{"ansible_host": s.second.address}
	s.useTLS(s.first, s.second)
	s.vars["tikv_tidb_program"], s.vars["tikv_tidb_root_password"] = program, rootPassword
	set(s.vars, "tikv_tidb_config", "security", "cluster-verify-cn", []string{s.first.name, s.second.name})
	s.deploy()
	s.scaleOut()
	s.refuseUpgrades()
	s.upgrade(program)
	s.decommission()
}

func (s *sqlCluster) deploy() {
	s.tidb = []string{s.first.name}
	require.NotContains(s.t, s.succeeds(deploy+" -vvv"), passwordWord)
	require.ErrorContains(s.t, s.first.sql("", "select 1"), "Access denied")
	require.NoError(s.t, s.first.sql(rootPassword,
		"create table test.t (a int); insert into test.t values (1); alter table test.t add index (a)"))
	s.first.run("! { journalctl; cat /etc/tikv/* /var/lib/tidb/*; } | grep " + passwordWord)
	status := "cd /etc/tikv; curl --fail --cacert ca.crt https://" + s.first.address + ":10080/status"
	s.first.run(status + " --cert tls.crt --key tls.key")
	_, err := s.first.try(status)
	require.Error(s.t, err, "a request without a certificate")
}

func (s *sqlCluster) scaleOut() {
	before := pids("tidb-server", s.first)
	s.tidb = append(s.tidb, s.second.name)
	s.fails(deploy+" -e tikv_tidb_root_password=other --limit "+s.second.name, "root has a different password")
	require.ErrorIs(s.t, s.second.sql(rootPassword, "select 1"), syscall.ECONNREFUSED)
	s.succeeds(deploy)
	require.NoError(s.t, s.second.sql(rootPassword, "admin check table test.t"))
	require.Equal(s.t, before, pids("tidb-server", s.first))
}

func (s *sqlCluster) refuseUpgrades() {
	before := pids("tidb-server", s.first)
	set(s.vars, "tikv_tidb_config", "log", mapping{"levle": "warn"})
	s.fails(upgrade, "log.levle")
	set(s.vars, "tikv_tidb_config", "log", mapping{"level": "warn"})
	s.second.run("systemctl stop tidb-server")
	s.fails(upgrade+" -e tikv_wait_seconds=1", "Wait until the other TiDB servers are ready")
	require.Equal(s.t, before, pids("tidb-server", s.first))
	s.second.run("systemctl start tidb-server")
}

// upgrade also gives the password to a cluster that has none.
func (s *sqlCluster) upgrade(program string) {
	require.NoError(s.t, s.first.sql(rootPassword, "alter user root identified by ''"))
	newer := s.dir + "/tidb-server"
	checksum, err := shell(`{ cat "$1"; echo; } | tee "$2" | cksum`, program, newer)
	require.NoError(s.t, err)
	s.vars["tikv_tidb_program"] = newer
	set(s.vars, "tikv_store_config", "slow-log-threshold", "3s")
	out := s.succeeds(upgrade)
	require.Less(s.t, strings.LastIndex(out, "journalctl -u tikv-server"), strings.Index(out, "journalctl -u tidb-server"))
	for _, h := range []*host{s.first, s.second} {
		require.Equal(s.t, checksum, h.run("cksum </proc/"+pids("tidb-server", h)[0]+"/exe"))
		require.NoError(s.t, h.sql(rootPassword, "insert into test.t values (2)"))
	}
	s.changesNothing(upgrade)
}

func (s *sqlCluster) decommission() {
	s.succeeds(removeTiDB + s.first.name)
	require.Equal(s.t, []string{"0"}, pids("tidb-server", s.first))
	require.NoError(s.t, s.second.sql(rootPassword, "drop table test.t"))
	s.fails(deploy, "tidb-server on "+s.first.name+" was decommissioned")
	s.tidb = []string{s.second.name}
	s.changesNothing(deploy)
}

// useTLS gives each host a certificate with the host's name as its common name.
func (c *control) useTLS(hosts ...*host) {
	authority, err := cluster.NewTLS(c.dir, "unused")
	require.NoError(c.t, err)
	c.vars["tikv_tls_ca"] = authority.CA
	for _, h := range hosts {
		cert, key, err := authority.SignFor(pkix.Name{CommonName: h.name}, h.address)
		require.NoError(c.t, err)
		set(c.hosts, h.name, "tikv_tls_cert", cert)
		set(c.hosts, h.name, "tikv_tls_key", key)
	}
}

// sql runs statements as root, from outside the host.
func (h *host) sql(password, statements string) error {
	db, err := sql.Open("mysql", (&mysql.Config{User: "root", Passwd: password, Net: "tcp", Addr: h.address + ":4000",
		AllowNativePasswords: true, MultiStatements: true}).FormatDSN())
	require.NoError(h.t, err)
	defer db.Close()
	_, err = db.ExecContext(h.t.Context(), statements)
	return err
}
