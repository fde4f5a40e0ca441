package process

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// eofConn notes whether TLS has read on to the end of the TCP stream, which it does not after a closure alert.
type eofConn struct {
	net.Conn
	ended bool
}

func (c *eofConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	c.ended = c.ended || err == io.EOF
	return n, err
}

// TestTLSOrdinaryClients does what curl, Java and monitoring agents do, and TiKV's own clients do not.
func TestTLSOrdinaryClients(t *testing.T) {
	certificates, err := cluster.NewTLS(t.TempDir(), "tikv-member")
	require.NoError(t, err)
	c := startWith(t, cluster.Options{PDs: 2, Stores: 1, TLS: certificates})
	transport := cluster.TransportWith(certificates.CA, certificates.Cert, certificates.Key)
	defer transport.CloseIdleConnections()
	const schedule = "/pd/api/v1/config/schedule"
	for address, path := range map[string]string{c.PDs[0].Addrs[0]: schedule, c.PDs[1].Addrs[0]: schedule, c.Stores[0].Addrs[1]: "/config"} {
		head, err := (&http.Client{Transport: transport}).Head("https://" + address + path)
		require.NoError(t, err)
		require.Positive(t, head.ContentLength, address)

		config := transport.TLSClientConfig.Clone()
		config.ServerName, config.NextProtos, config.ClientSessionCache = "127.0.0.1", nil, tls.NewLRUClientSessionCache(1)
		for range 2 {
			plain, err := net.Dial("tcp", address)
			require.NoError(t, err)
			wire := &eofConn{Conn: plain}
			conn := tls.Client(wire, config)
			_, err = io.WriteString(conn, "GET "+path+" HTTP/1.0\r\n\r\n")
			require.NoError(t, err)
			answer, err := io.ReadAll(conn)
			conn.Close()
			require.NoError(t, err)
			require.True(t, strings.HasPrefix(string(answer), "HTTP/1.1 200"), "%s", answer)
			require.False(t, wire.ended, "%s sent no closure alert", address)
		}
	}
}
