package cluster

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// TLS names the PEM files of an authority and of one certificate for 127.0.0.1 signed by it.
type TLS struct {
	CA, Cert, Key string
	AllowedCN     string // "" lets every name in
	MemberCN      string // the stores' security.member-cn; "" for none

	dir       string
	authority *x509.Certificate
	signer    *ecdsa.PrivateKey
}

// NewTLS makes an authority and a certificate with this common name below dir.
func NewTLS(dir, commonName string) (*TLS, error) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	authority := certificate(pkix.Name{CommonName: "test authority"})
	authority.IsCA = true
	authority.BasicConstraintsValid = true
	authority.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature
	der, err := x509.CreateCertificate(rand.Reader, authority, authority, &signer.PublicKey, signer)
	if err != nil {
		return nil, err
	}
	// Only the parsed form has the key identifier, by which authorities of one name are told apart.
	if authority, err = x509.ParseCertificate(der); err != nil {
		return nil, err
	}
	t := &TLS{CA: filepath.Join(dir, "ca.pem"), dir: dir, authority: authority, signer: signer}
	if err := writePEM(t.CA, "CERTIFICATE", der); err != nil {
		return nil, err
	}
	t.Cert, t.Key, err = t.Sign(commonName)
	return t, err
}

// Sign makes another certificate of the same authority, for 127.0.0.1, and returns its files.
func (t *TLS) Sign(commonName string) (cert, key string, err error) {
	return t.SignFor(pkix.Name{CommonName: commonName}, "127.0.0.1")
}

// SignFor is Sign for a subject with more than a name, and for these DNS names and addresses.
func (t *TLS) SignFor(subject pkix.Name, hosts ...string) (cert, key string, err error) {
	return t.sign(certificate(subject), hosts...)
}

// SignWith is Sign for a certificate that change has edited; it begins without a name.
func (t *TLS) SignWith(change func(*x509.Certificate)) (cert, key string, err error) {
	template := certificate(pkix.Name{Organization: []string{"test"}})
	change(template)
	return t.sign(template, "127.0.0.1")
}

// SignValid is Sign for a given period of validity.
func (t *TLS) SignValid(commonName string, from, until time.Time) (cert, key string, err error) {
	template := certificate(pkix.Name{CommonName: commonName})
	template.NotBefore, template.NotAfter = from, until
	return t.sign(template, "127.0.0.1")
}

func (t *TLS) sign(template *x509.Certificate, hosts ...string) (cert, key string, err error) {
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, t.authority, &own.PublicKey, t.signer)
	if err != nil {
		return "", "", err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(own)
	if err != nil {
		return "", "", err
	}
	file := filepath.Join(t.dir, cmp.Or(template.Subject.CommonName, template.SerialNumber.String()))
	cert, key = file+".pem", file+"-key.pem"
	if err := writePEM(cert, "CERTIFICATE", der); err != nil {
		return "", "", err
	}
	return cert, key, writePEM(key, "PRIVATE KEY", keyDER)
}

// Transport is for HTTP clients that show the certificate.
func (t *TLS) Transport() *http.Transport { return TransportWith(t.CA, t.Cert, t.Key) }

// TransportWith trusts ca and shows cert; "" shows none.
func TransportWith(ca, cert, key string) *http.Transport {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	if text, err := os.ReadFile(ca); err == nil {
		config.RootCAs.AppendCertsFromPEM(text)
	}
	if pair, err := tls.LoadX509KeyPair(cert, key); err == nil {
		// Go would otherwise hold back a certificate whose CA the server does not name.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
}

func certificate(subject pkix.Name) *x509.Certificate {
	serial, _ := rand.Int(rand.Reader, big.NewInt(1<<62))
	return &x509.Certificate{
		SerialNumber: serial,
		Subject:      subject,
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().Add(30 * 24 * time.Hour),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

func writePEM(path, kind string, der []byte) error {
	return os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
}
