package k8s

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/process/cluster"
)

// TestCertificates has a cluster whose connections are all encrypted, by docs/deploy/kubernetes-environments.md.  It says
// what it waits for while there are no certificates, and takes up renewed ones.
func TestCertificates(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute)
	k.installOperator()
	apply, wait, _ := strings.Cut(threeMembers, "kubectl wait")
	k.sh(strings.Replace(apply, "spec:\n", "spec:\n  tls: {secretName: basic-tls}\n", 1))
	k.complains("Blocked", "basic-tls")

	authority, err := cluster.NewTLS(t.TempDir(), "application")
	if err != nil {
		t.Fatal(err)
	}
	k.secret(authority)
	k.sh("kubectl wait" + wait)
	k.watchSafety()
	use := readme(t, "Run it on Kubernetes")[1]
	if said := k.sh(use); !strings.Contains(said, "world") {
		t.Fatalf("tikv-ctl in PD's pod does not read what was written: %s", said)
	}
	load := startLoad(t, "basic-pd.default.svc:2379", 30*time.Second,
		rawkv.WithSecurity(config.NewSecurity(authority.CA, authority.Cert, authority.Key, nil)))
	load.progress(t)

	renewed := k.secret(authority)
	for _, address := range []string{"basic-pd-0.default.svc:2379", "basic-tikv-0.default.svc:20160"} {
		k.until("the new certificate at "+address, func() error {
			serial, err := served(authority, address)
			if err == nil && serial.Cmp(renewed) != 0 {
				err = fmt.Errorf("it shows %s, not %s", serial, renewed)
			}
			return err
		})
	}
	load.progress(t)

	k.restart()
	k.sh("kubectl scale tikvgroup/basic-tikv --replicas=4")
	k.stores(4)
	k.sh("kubectl scale tikvgroup/basic-tikv --replicas=3")
	k.stores(3)
	load.progress(t)
	load.stop(t)
	k.useChart("default", ",cluster.tls.secretName=basic-tls")
}

// secret holds a new certificate with the names that docs/deploy/kubernetes-environments.md tells; returns its serial number.
func (k *kubernetes) secret(authority *cluster.TLS) *big.Int {
	k.Helper()
	cert, key, err := authority.SignFor(pkix.Name{CommonName: "basic"}, "basic-pd", "basic-pd.default.svc", "*.default.svc")
	if err != nil {
		k.Fatal(err)
	}
	k.sh(fmt.Sprintf("kubectl create secret generic basic-tls --dry-run=client -o yaml "+
		"--from-file=ca.crt=%s --from-file=tls.crt=%s --from-file=tls.key=%s | kubectl apply -f -", authority.CA, cert, key))
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		k.Fatal(err)
	}
	return pair.Leaf.SerialNumber
}

// served is the serial number of the certificate that a server shows to a client with one of its own.
func served(authority *cluster.TLS, address string) (*big.Int, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 5 * time.Second}, Config: authority.Transport().TLSClientConfig}
	conn, err := dialer.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber, nil
}
