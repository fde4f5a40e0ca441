package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// MemberName is the common name that WithMembers gives the servers.
const MemberName = "tikv-member"

// WithMembers adds what access control needs: mutual TLS, with its files in dir, and security.member-cn.
func (o Options) WithMembers(dir string) (Options, error) {
	var err error
	if o.TLS, err = NewTLS(dir, MemberName); err != nil {
		return o, err
	}
	o.TLS.MemberCN = MemberName
	o.PDConfig += fmt.Sprintf("\n[security]\nmember-cn = [%q]\n", MemberName)
	return o, nil
}

// Identity is a client certificate, as the paths of PEM files.
type Identity struct{ Name, CA, Cert, Key string }

// Member is the servers' own identity, which is always an administrator.
func (c *Cluster) Member() Identity {
	return Identity{MemberName, c.Opts.TLS.CA, c.Opts.TLS.Cert, c.Opts.TLS.Key}
}

// NewIdentity signs a certificate, and grants it nothing.
func (c *Cluster) NewIdentity(name string) (Identity, error) {
	cert, key, err := c.Opts.TLS.Sign(name)
	return Identity{name, c.Opts.TLS.CA, cert, key}, err
}

// Dial opens a gRPC connection.
func (who Identity) Dial(address string) (*grpc.ClientConn, error) {
	config := TransportWith(who.CA, who.Cert, who.Key).TLSClientConfig
	return grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(config)))
}

// Call sends one HTTPS request and decodes a JSON answer; into may be nil. Any status but 200 is an error.
func (who Identity) Call(method, address, path, body string, into any) error {
	request, err := http.NewRequest(method, "https://"+address+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Close = true
	reply, err := (&http.Client{Transport: TransportWith(who.CA, who.Cert, who.Key), Timeout: HangGuard}).Do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err == nil && reply.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: status %d: %s", method, path, reply.StatusCode, text)
	}
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// Grant sets the grant of a name from JSON, waits until it is in force, and signs a certificate for it.
func (c *Cluster) Grant(ctx context.Context, name, grant string) (Identity, error) {
	if err := c.ChangeAccess(ctx, "PUT", "/grants/"+url.PathEscape(name), grant); err != nil {
		return Identity{}, err
	}
	return c.NewIdentity(name)
}

// SetAccessMode sets the mode to "off", "log" or "enforce", and waits until it is in force.
func (c *Cluster) SetAccessMode(ctx context.Context, mode string) error {
	return c.ChangeAccess(ctx, "PUT", "/mode", fmt.Sprintf(`{"mode": %q}`, mode))
}

// ChangeAccess sends a request to a path below /pd/api/v1/access, and waits until the table is in force.
func (c *Cluster) ChangeAccess(ctx context.Context, method, path, body string) error {
	if err := c.Admin(method, "/pd/api/v1/access"+path, body, nil); err != nil {
		return err
	}
	return Poll(ctx, "the access table to be in force", func() error {
		var access struct{ Ready bool }
		text, err := c.get("/pd/api/v1/access", &access)
		if err == nil && !access.Ready {
			err = fmt.Errorf("not ready: %.1000s", text)
		}
		return err
	})
}
