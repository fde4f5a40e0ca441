package kvtest

import (
	"errors"
	"flag"
	"strings"

	"github.com/tikv/client-go/v2/config"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	launcher "e2e/process/cluster"
)

var (
	admin          = identityFlag("admin-tls", "CA,CERT,KEY: PEM files for the suites' own calls")
	clientIdentity = identityFlag("client-tls", "CA,CERT,KEY: PEM files for client-go")
	keyspaceFlag   = flag.String("client-keyspace", "", "keyspace of client-go's raw client under -api=v2")
)

func identityFlag(name, usage string) *launcher.Identity {
	who := new(launcher.Identity)
	flag.Func(name, usage, func(value string) error {
		files := strings.Split(value, ",")
		if len(files) != 3 {
			return errors.New("want CA,CERT,KEY")
		}
		who.CA, who.Cert, who.Key = files[0], files[1], files[2]
		return nil
	})
	return who
}

// ClientSecurity has the files given by -client-tls. Main makes it the setting of all transactional clients.
func ClientSecurity() config.Security {
	return config.NewSecurity(clientIdentity.CA, clientIdentity.Cert, clientIdentity.Key, nil)
}

// ClientKeyspace is the name given by -client-keyspace; "" is the default keyspace.
func ClientKeyspace() string { return *keyspaceFlag }

func adminCredentials() credentials.TransportCredentials {
	if admin.CA == "" {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(launcher.TransportWith(admin.CA, admin.Cert, admin.Key).TLSClientConfig)
}

func callHTTP(method, address, path, body string, into any) error {
	if admin.CA == "" {
		return launcher.Call(method, address, path, body, into)
	}
	return admin.Call(method, address, path, body, into)
}
