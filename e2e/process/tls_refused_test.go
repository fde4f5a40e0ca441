package process

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
)

// serverOnly makes a certificate that no server accepts from a client.
func serverOnly(t *testing.T, authority *cluster.TLS) *cluster.TLS {
	cert, key, err := authority.SignWith(func(c *x509.Certificate) {
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	})
	succeed(t, err)
	return &cluster.TLS{Cert: cert, Key: key}
}

// A store that keeps its old certificate must do so for the connections that it makes, too.
func TestTLSRefusedRenewal(t *testing.T) {
	good, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, TLS: good})
	dir, store := t.TempDir(), c.Stores[0]
	swapSecret(t, dir, good, good)
	store.Kill()
	succeed(t, store.EditConfig(good.Cert, dir+"/tls.crt"))
	succeed(t, store.EditConfig(good.Key, dir+"/tls.key"))
	succeed(t, store.Start())
	caller := tlsCaller{good.CA, good.Cert, good.Key}
	mustServe(t, caller.rawClient(t, c), "renewal")
	succeed(t, c.TransferLeader(testContext(t), "renewal", store))

	swapSecret(t, dir, serverOnly(t, good), good)
	await(t, "the store to refuse the files", func() bool {
		_ = caller.call(t, store.Addrs[0], "/no.Such/Method") // It looks when somebody connects.
		return strings.Contains(store.Read("tikv.log"), "keeping the old ones")
	})
	// A quorum now needs new connections from that store.
	c.Stores[2].Kill()
	restartTogether(t, c.PDs[0], c.Stores[1])
	mustServe(t, caller.rawClient(t, c), "renewal")
}

// No port may show a certificate that was meant for another machine, or for a client.
func TestTLSRenewalOfAnotherHolder(t *testing.T) {
	good, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	dir, kept := t.TempDir(), t.TempDir()
	swapSecret(t, kept, good, good) // SignFor writes over the files of the same name.
	swapSecret(t, dir, good, good)
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, PDConfig: "[security]\nmember-cn = ['tikv']\n",
		TLS: &cluster.TLS{CA: good.CA, Cert: dir + "/tls.crt", Key: dir + "/tls.key", MemberCN: "tikv"}})
	store, caller := c.Stores[0], tlsCaller{good.CA, kept + "/tls.crt", kept + "/tls.key"}
	for _, wrong := range []struct{ name, host, reason string }{
		{"client", "127.0.0.1", "is not in member-cn"},
		{"tikv", "elsewhere.test", "does not name 127.0.0.1"},
	} {
		cert, key, err := good.SignFor(pkix.Name{CommonName: wrong.name}, wrong.host)
		succeed(t, err)
		swapSecret(t, dir, &cluster.TLS{Cert: cert, Key: key}, good)
		swapped := time.Now()
		await(t, "each port to look at the files", func() bool {
			due := time.Since(swapped) > time.Second
			awaitListeners(t, c, caller, true)
			return due && strings.Contains(store.Read("tikv.log"), wrong.reason)
		})
	}
}

// Peers accept the connections of such a server, and refuse only its calls.
func TestTLSRecoveryFromAWrongName(t *testing.T) {
	good, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	good.MemberCN = "tikv"
	cert, key, err := good.SignFor(pkix.Name{CommonName: "stranger"}, "127.0.0.1")
	succeed(t, err)
	c := startWith(t, cluster.Options{PDs: 3, Stores: 1, TLS: good, PDConfig: "[security]\nmember-cn = ['tikv']\n"})
	caller := tlsCaller{good.CA, good.Cert, good.Key}
	restartAsStranger := func(t *testing.T, server *cluster.Process, dir string, hasCalled func() bool) {
		server.Kill()
		swapSecret(t, dir, &cluster.TLS{Cert: cert, Key: key}, good)
		succeed(t, server.Start())
		await(t, server.Name+" to call a peer", hasCalled)
		swapSecret(t, dir, good, good)
	}
	storeDir, pdDir := t.TempDir(), t.TempDir()

	t.Run("store", func(t *testing.T) {
		store := c.Stores[0]
		succeed(t, store.EditConfig(good.Cert, storeDir+"/tls.crt"))
		succeed(t, store.EditConfig(good.Key, storeDir+"/tls.key"))
		restartAsStranger(t, store, storeDir, func() bool { return strings.Contains(store.Read("tikv.log"), "is not in security.member-cn") })
		mustServe(t, caller.rawClient(t, c), "name")
	})
	t.Run("PD", func(t *testing.T) {
		var leader struct{ Name string }
		succeed(t, c.Admin("GET", "/pd/api/v1/leader", "", &leader))
		followers := slices.DeleteFunc(slices.Clone(c.PDs), func(p *cluster.Process) bool { return p.Name == leader.Name })
		member := followers[0]
		member.DropFlags("--cert=")
		member.DropFlags("--key=")
		member.AddFlags("--cert="+pdDir+"/tls.crt", "--key="+pdDir+"/tls.key")
		restartAsStranger(t, member, pdDir, func() bool { // It answers the leader that it hears from.
			page, err := c.Fetch(member.Addrs[0], "/metrics")
			return err == nil && strings.Contains(page, "\netcd_server_has_leader 1\n")
		})
		followers[1].Kill()
		await(t, "PD to commit a write", func() bool { return c.Admin("POST", "/pd/api/v1/config", `{"max-snapshot-count": 7}`, nil) == nil })
	})
}

func TestTLSConfigCheck(t *testing.T) {
	good, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	bad := serverOnly(t, good)
	for program, start := range map[string]string{
		"tikv-server": "[security]\nca-path",
		"pd-server":   "client-urls = 'https://127.0.0.1:2379'\npeer-urls = 'https://127.0.0.1:2380'\n[security]\ncacert-path",
	} {
		check := func(code int, cert, key string) string {
			path := filepath.Join(t.TempDir(), "config.toml")
			text := fmt.Sprintf("%s = %q\ncert-path = %q\nkey-path = %q\n", start, good.CA, cert, key)
			succeed(t, os.WriteFile(path, []byte(text), 0o600))
			return exitsWith(t, code, nil, program, "--config", path, "--config-check")
		}
		check(0, good.Cert, good.Key)
		check(0, good.Cert+".elsewhere", good.Key)
		wants(t, check(1, bad.Cert, bad.Key), bad.Cert, "clientAuth")
	}
}
