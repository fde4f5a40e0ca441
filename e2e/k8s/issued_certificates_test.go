package k8s

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/tikv/client-go/v2/rawkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
)

// TestIssuedCertificates turns TLS on with one line. The operator's certificates, and then its CA, are
// replaced under load.
func TestIssuedCertificates(t *testing.T) {
	const pd = "basic-pd.default.svc:2379"
	k := startKubernetes(t, 20*time.Minute)
	k.installOperator()
	k.sh(strings.Replace(threeMembers, "spec:\n", "spec:\n  tls: {}\n", 1))
	k.expectNoRaftFor("basic-client")
	first := startLoad(t, pd, 15*time.Second, rawkv.WithSecurity(k.securityFromSecret("basic-client")))
	first.progress(t)
	k.renewCertificates("1")
	first.progress(t)

	k.sh("kubectl annotate secret basic-ca tikv.org/allow-deletion=true")
	k.sh("kubectl delete secret basic-ca; " + edit(`{"tls": {"clients": ["app"]}}`))
	k.sh("kubectl wait secret/basic-client-app --for=create --timeout=1m")
	k.awaitServed("basic-client-app") // Which the new CA has signed.
	second := startLoad(t, pd, 15*time.Second, rawkv.WithSecurity(k.securityFromSecret("basic-client")))
	first.stop(t) // It has read ca.crt only once.
	k.renewCertificates("2")
	k.sh("kubectl annotate tikvstore/basic-tikv-0 tikv.org/restarted-at=now")
	k.sh("kubectl wait tikvcluster/basic --for=condition=Progressing --timeout=1m")
	k.stores(3)
	second.progress(t)
	second.stop(t)
}

func (k *kubernetes) tlsFromSecret(name string) *tls.Config {
	k.Helper()
	security := k.securityFromSecret(name)
	config, err := security.ToTLSConfig()
	k.check(err)
	return config
}

// renewCertificates waits until every server shows a new certificate.
func (k *kubernetes) renewCertificates(request string) {
	k.Helper()
	k.sh("kubectl annotate --overwrite tikvcluster/basic tikv.org/renew-certificates=" + request)
	k.sh(`kubectl wait secret/basic-tls secret/basic-client --timeout=5m ` +
		`--for=jsonpath='{.metadata.annotations.tikv\.org/renew-certificates}'=` + request)
	k.awaitServed("basic-client")
}

// awaitServed waits until every server accepts this client and shows the members' current certificate.
func (k *kubernetes) awaitServed(client string) {
	k.Helper()
	members := k.securityFromSecret("basic-tls")
	current, err := tls.LoadX509KeyPair(members.ClusterSSLCert, members.ClusterSSLKey)
	k.check(err)
	config := k.tlsFromSecret(client)
	config.MaxVersion = tls.VersionTLS12 // With 1.3, a refused client learns of it only after the handshake.
	for i := range 3 {
		for _, form := range []string{"basic-pd-%d.default.svc:2379", "basic-tikv-%d.default.svc:20160"} {
			address := fmt.Sprintf(form, i)
			k.until("the current secret at "+address, func() error {
				conn, err := (&tls.Dialer{Config: config}).DialContext(k.ctx, "tcp", address)
				if err != nil {
					return err
				}
				defer conn.Close()
				if shown := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]; !shown.Equal(current.Leaf) {
					return fmt.Errorf("it shows %s", shown.SerialNumber)
				}
				return nil
			})
		}
	}
}

func (k *kubernetes) expectNoRaftFor(secret string) {
	k.Helper()
	conn, err := grpc.NewClient("basic-tikv-0.default.svc:20160", grpc.WithTransportCredentials(credentials.NewTLS(k.tlsFromSecret(secret))))
	k.check(err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(k.ctx, time.Minute)
	defer cancel()
	stream, err := tikvpb.NewTikvClient(conn).BatchRaft(ctx)
	k.check(err)
	if _, err := stream.CloseAndRecv(); status.Code(err) != codes.PermissionDenied {
		k.Errorf("Raft messages with the certificate in %s: %v", secret, err)
	}
}
