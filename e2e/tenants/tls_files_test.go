package tenants

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

func TestUnusableTLSFilesEndNoProcess(t *testing.T) {
	t.Parallel()
	admin := ctlOnSecured(t, cluster.Options{PDs: 3})
	c, files := admin.c, admin.c.Opts.TLS
	watch := admin.starts("watch", "progress") // With the servers' own files.
	other := admin.as("other")
	read := func(path string) []byte {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return text
	}
	other.who.CA = filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(other.who.CA, read(files.CA), 0o600))

	for _, spoil := range []struct {
		path string
		text []byte
		why  string
	}{
		{files.Key, nil, "it is empty"},
		{files.Key, read(other.who.Key), "it does not belong to the certificate"},
		{files.Cert, nil, "it is empty"},
		{files.Cert, read(files.Cert)[:200], "it is damaged or incomplete"},
		{files.CA, []byte("garbage"), "it has no certificate"},
	} {
		good, message := read(spoil.path), spoil.path+": "+spoil.why
		require.NoError(t, os.WriteFile(spoil.path, spoil.text, 0o600))
		admin.exits(1, "txn get k", "^tikv-ctl: [^:]*"+regexp.QuoteMeta(message))
		cluster.Await(t, "the error in the logs", func() bool {
			other.does("txn put k v")
			return strings.Contains(c.Stores[0].Read("tikv.log"), message) && strings.Contains(c.PDs[0].Read("pd.log"), message)
		})
		require.NoError(t, os.WriteFile(spoil.path, good, 0o600))
	}
	admin.does("txn put k afterwards")
	watch.awaits("afterwards")

	require.NoError(t, os.WriteFile(files.Key, nil, 0o600))
	for _, p := range append(c.Stores, c.PDs...) {
		require.True(t, p.Running(), p.Name)
		p.Kill()
	}
	for _, p := range []*cluster.Process{c.Stores[0], c.PDs[0]} {
		require.NoError(t, p.Start())
		ctlJob{p, t}.failsWith(files.Key + ": it is empty")
	}
}
