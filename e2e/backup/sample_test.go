package backup

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"

	"e2e/process/cluster"
	"e2e/released"
)

var newSample = flag.String("write-sample", "", "first write a sample of today's backups to this archive")

const groupRoute = "/resource-manager/api/v1/config/group"

var longValue = strings.Repeat("long ", 100)

// sampleSite returns a cluster, a folder that it may use, and the flag with the samples' key.
func sampleSite(t *testing.T) (s *site, url, key string) {
	url, key = t.TempDir(), filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(key, []byte(released.SampleKey), 0o600))
	return start(t, kvrpcpb.APIVersion_V2, cluster.Options{StoreConfig: allow(url)}), url, "--encryption-key-file=" + key
}

func writeSample(t *testing.T) {
	s, url, key := sampleSite(t)
	s.ctl("--api-version=v2", "raw", "put", "raw", "kept")
	s.ctl("keyspace", "create", "shop")
	s.ctl("access", "grant", "shop", "--keyspace", "shop", "--rate", "500")
	must(t, s.Admin("POST", groupRoute+"?keyspace_name=shop", `{"name":"reports","mode":1,"r_u_settings":{"r_u":{"settings":{"fill_rate":70}}}}`, nil))
	s.ctl("--api-version=v2", "txn", "put", "changed", "before", "deleted", "before", "long", longValue)
	dropped := s.fill(s.txn(), 1)
	s.backUp(url, key, "--incremental")
	must(t, dropped.DeleteRange(s.ctx, 0, 1))
	s.ctl("--api-version=v2", "txn", "put", "changed", "after")
	s.ctl("--api-version=v2", "txn", "delete", "deleted")
	dropped = s.fill(s.txn(), 1)
	s.ctl("--api-version=v2", "txn", "put", "long", "short")
	writer := s.followInto(url, key)
	standby := start(t, kvrpcpb.APIVersion_V2, cluster.Options{StoreConfig: allow(url)})
	standby.awaitStandby(standby.launch(standby.command("standby", "follow", url, key)), s.awaitLog(writer))
	_, err := s.etcd().Put(s.ctx, "/app/key", "kept")
	must(t, err)
	standby.ctl("standby", "switchover", url, key)
	writer.kill()
	s, writer, dropped.Client = standby, standby.followInto(url, key), standby.txn()
	s.backUp(url, key, "--incremental")
	s.ctl("access", "limit", "shop", "--rate", "777")
	must(t, dropped.DeleteRange(s.ctx, 0, 1))
	s.ctl("--api-version=v2", "txn", "put", "long", longValue)
	s.awaitLog(writer)
	writer.kill()
	must(t, released.Pack(*newSample, url, []string{s.list(url)[0].Cluster}))
}

func TestSamples(t *testing.T) {
	t.Parallel()
	if *newSample != "" {
		writeSample(t)
	}
	archives, _ := filepath.Glob("testdata/format-*.tar.gz")
	if len(archives) == 0 {
		t.Fatal("there are no samples")
	}
	for _, archive := range archives {
		s, url, key := sampleSite(t)
		must(t, released.Unpack(archive, url))
		s.ctl("restore", url, key)
		contains(t, s.ctl("--api-version=v2", "raw", "get", "raw"), "kept")
		if strings.Contains(archive, "tenants") {
			contains(t, s.ctl("access", "show", "shop"), "777")
		}
		if strings.Contains(archive, "groups") {
			must(t, released.CheckAnswer(s.Cluster, groupRoute+"/reports?keyspace_name=shop", []byte(`{"name":"reports"}`)))
		}
		if strings.Contains(archive, "etcd") {
			found, err := s.etcd().Get(s.ctx, "/app/key")
			must(t, err)
			contains(t, fmt.Sprint(found.Kvs), "kept")
		}
		values, err := s.txn().BatchGet(s.ctx, [][]byte{[]byte("changed"), []byte("deleted"), []byte("long"), []byte("rows/000000000")})
		must(t, err)
		contains(t, fmt.Sprintf("%q", values), fmt.Sprintf(`["after" "" %q ""]`, longValue))
	}
}
