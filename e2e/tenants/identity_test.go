package tenants

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/connectivity"
)

// with is the user of a new certificate, which change has edited.
func (u ctlUser) with(change func(*x509.Certificate)) ctlUser {
	cert, key, err := u.c.Opts.TLS.SignWith(change)
	require.NoError(u.t, err)
	return ctlUser{u.t, u.c, cluster.Identity{CA: u.c.Opts.TLS.CA, Cert: cert, Key: key}}
}

func spiffeID(path string) *url.URL {
	return &url.URL{Scheme: "spiffe", Host: "example.org", Path: path}
}

func withURI(id *url.URL) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.URIs = []*url.URL{id} }
}

func TestURIsAndDNSNamesAreNames(t *testing.T) {
	t.Parallel()
	member, shop := spiffeID("/tikv"), spiffeID("/ns/"+strings.Repeat("n", 63)+"/sa/shop")
	authority, err := cluster.NewTLS(t.TempDir(), "unused")
	require.NoError(t, err)
	authority.Cert, authority.Key, err = authority.SignWith(withURI(member))
	require.NoError(t, err)
	authority.MemberCN = member.String()
	c := start(t, cluster.Options{PDs: 3, TLS: authority, PDConfig: fmt.Sprintf("security.member-cn = [%q]\n", member)})
	admin := ctlOn(t, c)
	admin.does("access grant "+shop.String()+" --prefix a/", "access grant db.example.org --prefix b/", "access mode enforce")

	byURI := admin.with(withURI(shop))
	byURI.does("txn put a/k v")
	byURI.isRefused("txn get b/k", `permission denied for "`+shop.String())
	for _, pd := range c.PDs { // Followers pass the name on.
		require.NoError(t, byURI.who.Call("GET", pd.Addrs[0], "/pd/api/v1/access/grants/"+url.PathEscape(shop.String()), "", nil))
	}
	admin.with(func(c *x509.Certificate) { c.DNSNames = []string{"db.example.org", "localhost"} }).does("txn put b/k v")
	admin.with(func(c *x509.Certificate) {
		c.Subject.CommonName, c.DNSNames, c.URIs = "other", []string{"db.example.org"}, []*url.URL{member}
	}).isRefused("txn get b/k", `permission denied for "other"`)
}

func TestTwoCommonNamesAreRefused(t *testing.T) {
	t.Parallel()
	admin := ctlOn(t, startEnforcing(t, cluster.Options{}))
	admin.does("access grant Users --prefix a/", "access grant shop --prefix a/")
	both := admin.with(func(c *x509.Certificate) {
		for _, name := range []string{"Users", "shop"} {
			c.Subject.ExtraNames = append(c.Subject.ExtraNames, pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: name})
		}
	})
	both.exits(1, "txn put a/k v", "a single name")
	require.Error(t, both.who.Call("GET", admin.c.PDs[0].Addrs[0], "/health", "", nil))
	require.Error(t, both.who.Call("GET", admin.c.Stores[0].Addrs[1], "/status", "", nil))
}

func TestAllowedAlternativeNames(t *testing.T) {
	t.Parallel()
	admin := ctlOnSecured(t, cluster.Options{})
	c, id := admin.c, spiffeID("/shop")
	require.NoError(t, c.Stop())
	for _, p := range append(c.PDs, c.Stores...) {
		require.NoError(t, p.EditConfig("member-cn =", fmt.Sprintf("cert-allowed-san = [%q, 'db.example.org']\nmember-cn =", id)))
	}
	require.NoError(t, c.StartStopped(guard(t)))
	byDNS := admin.with(func(c *x509.Certificate) { c.Subject.CommonName, c.DNSNames = "db", []string{"a", "db.example.org"} })
	for _, allowed := range []ctlUser{admin, admin.with(withURI(id)), byDNS} {
		allowed.does("txn put k v", "cluster")
		require.NoError(t, allowed.who.Call("GET", c.Stores[0].Addrs[1], "/debug/pprof/cmdline", "", nil))
	}
	stranger := admin.as("db.example.org").who
	require.Error(t, stranger.Call("GET", c.PDs[0].Addrs[0], "/health", "", nil))
	require.ErrorContains(t, stranger.Call("GET", c.Stores[0].Addrs[1], "/debug/pprof/cmdline", "", nil), "403")
	_, err := tikvpb.NewTikvClient(dial(t, stranger, c.Stores[0].Addrs[0])).BatchCommands(guard(t))
	require.ErrorContains(t, err, "Unavailable")
}

// requireConnectionsEnd opens streams to the store and to PD, and an idle connection. All must end after cause.
func requireConnectionsEnd(t *testing.T, c *cluster.Cluster, who cluster.Identity, cause func()) {
	ctx := guard(t)
	batches, err := tikvpb.NewTikvClient(dial(t, who, c.Stores[0].Addrs[0])).BatchCommands(ctx)
	require.NoError(t, err)
	watch, err := etcdserverpb.NewWatchClient(dial(t, who, c.PDs[0].Addrs[0])).Watch(ctx)
	require.NoError(t, err)
	idle := dial(t, who, c.PDs[0].Addrs[0])
	_, err = etcdserverpb.NewClusterClient(idle).MemberList(ctx, &etcdserverpb.MemberListRequest{})
	require.NoError(t, err)
	cause()
	for err == nil {
		_, err = batches.Recv()
	}
	require.ErrorContains(t, err, "Unavailable")
	_, err = watch.Recv()
	require.ErrorContains(t, err, "Unavailable")
	require.True(t, idle.WaitForStateChange(ctx, connectivity.Ready))
}

func TestConnectionsEndWithTheirGrant(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, cluster.Options{})
	bystander := dial(t, grant(t, c, "other", `{"prefixes": ["b/"]}`), c.PDs[0].Addrs[0])
	_, err := etcdserverpb.NewClusterClient(bystander).MemberList(guard(t), &etcdserverpb.MemberListRequest{})
	require.NoError(t, err)
	requireConnectionsEnd(t, c, grant(t, c, "app", `{"prefixes": ["a/"]}`), func() { ctlOn(t, c).does("access revoke app") })
	require.Equal(t, connectivity.Ready, bystander.GetState())
}

func TestConnectionsEndWithTheirCertificate(t *testing.T) {
	t.Parallel()
	admin := ctlOnSecured(t, cluster.Options{})
	brief := admin.with(func(c *x509.Certificate) { c.Subject.CommonName, c.NotAfter = "app", time.Now().Add(20*time.Second) })
	kept := cluster.TransportWith(brief.who.CA, brief.who.Cert, brief.who.Key)
	kept.DisableKeepAlives = false
	defer kept.CloseIdleConnections()
	ask := func() error {
		reply, err := (&http.Client{Transport: kept}).Head("https://" + admin.c.Stores[0].Addrs[1] + "/status")
		if err == nil {
			reply.Body.Close()
		}
		return err
	}
	require.NoError(t, ask())
	requireConnectionsEnd(t, admin.c, brief.who, func() {})
	require.Error(t, ask())
}
