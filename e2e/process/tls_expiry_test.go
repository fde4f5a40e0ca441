package process

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"testing"
	"time"

	"e2e/process/cluster"
)

func readCertificate(t *testing.T, path string) *x509.Certificate {
	text, err := os.ReadFile(path)
	succeed(t, err)
	block, _ := pem.Decode(text)
	certificate, err := x509.ParseCertificate(block.Bytes)
	succeed(t, err)
	return certificate
}

func TestTLSExpiryMetrics(t *testing.T) {
	first, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	var second *cluster.TLS
	await(t, "an authority that expires later", func() bool {
		second, err = cluster.NewTLS(t.TempDir(), "tikv")
		return err == nil && readCertificate(t, second.CA).NotAfter.After(readCertificate(t, first.CA).NotAfter)
	})
	second.Cert, second.Key, err = second.SignValid("tikv", time.Now().Add(-5*time.Hour), time.Now().Add(time.Hour))
	succeed(t, err)
	dir := t.TempDir()
	swapSecret(t, dir, first, first, second)
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, TLS: &cluster.TLS{CA: dir + "/ca.crt", Cert: dir + "/tls.crt", Key: dir + "/tls.key"}})
	// Metric reads from the second address, but PD's page is on its first.
	servers := map[string]*cluster.Process{"tikv": c.Stores[0], "pd": {Addrs: []string{"", c.PDs[0].Addrs[0]}}}
	for _, signer := range []*cluster.TLS{first, second} {
		swapSecret(t, dir, signer, first, second)
		for kind, path := range map[string]string{"cert": signer.Cert, "ca": signer.CA} {
			certificate := readCertificate(t, path)
			for end, want := range map[string]time.Time{"start": certificate.NotBefore, "expiry": certificate.NotAfter} {
				for prefix, server := range servers {
					series := fmt.Sprintf("%s_certificate_%s_timestamp_seconds{type=%q}", prefix, end, kind)
					await(t, series, func() bool {
						got, _ := c.Metric(server, series)
						return int64(got) == want.Unix()
					})
				}
			}
		}
	}
}
