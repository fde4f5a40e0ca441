package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

// Eight bytes, so that the encoding of keys leaves it whole.
const secret = "Zq7#xW2k"

func newKey(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "key")
	must(t, cluster.NewKeyFile(path))
	return path
}

// stage leaves an import on the first store that is never ingested.
func (s *site) stage() {
	conn, err := grpc.NewClient(s.Stores[0].Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(s.t, err)
	defer conn.Close()
	stream, err := import_sstpb.NewImportSSTClient(conn).Write(s.ctx)
	must(s.t, err)
	meta := &import_sstpb.SSTMeta{Uuid: make([]byte, 16), RegionId: 2, RegionEpoch: &metapb.RegionEpoch{Version: 1}}
	batch := &import_sstpb.WriteBatch{CommitTs: 1, Pairs: []*import_sstpb.Pair{{Key: []byte(secret), Value: []byte(secret)}}}
	must(s.t, stream.Send(&import_sstpb.WriteRequest{Chunk: &import_sstpb.WriteRequest_Meta{Meta: meta}}))
	must(s.t, stream.Send(&import_sstpb.WriteRequest{Chunk: &import_sstpb.WriteRequest_Batch{Batch: batch}}))
	_, err = stream.CloseAndRecv()
	must(s.t, err)
}

// spreadSecret brings it into every kind of file, and returns those in which it can be read.
func spreadSecret(t *testing.T, config string, backupFlags ...string) []string {
	url := t.TempDir()
	options := cluster.Options{StoreConfig: config + allow(url), PDConfig: config, Faults: true}
	source, s := start(t, kvrpcpb.APIVersion_V1, options), start(t, kvrpcpb.APIVersion_V1, options)
	// Short-lived files stay for the search.
	keep := func(p *cluster.Process, glob string) {
		s.await(p.Name, func() bool {
			_, err := p.Fault("fail unlink %s EACCES", glob)
			return err == nil
		})
	}
	table := dataset.NewTable(secret, source.txn(), 400, dataset.Mixed)
	must(t, table.Put(source.ctx, dataset.Span(0, 400)))
	source.backUp(url, backupFlags...)
	keep(s.Stores[0], "*/import-staging/*")
	s.ctl(append([]string{"restore", url}, backupFlags...)...)
	s.stage()
	must(t, s.Split(s.ctx, boundary(table.Key(200))))
	must(t, s.Admin("POST", "/pd/api/v2/keyspaces", fmt.Sprintf(`{"name": "k", "config": {"note": %q}}`, secret), nil))

	// Both get their data by snapshots.
	_, err := s.AddStore(2)
	must(t, err)
	member, err := s.NewPD("joined", "--join=http://"+s.PDs[0].Addrs[0])
	must(t, err)
	must(t, member.Start())
	t.Cleanup(member.Kill)
	must(t, s.WaitReplicated(s.ctx, s.Stores))
	s.await("the new member", func() bool { return cluster.Call("GET", member.Addrs[0], "/pd/api/v2/readyz", "", nil) == nil })
	s.ctl("compact", "--txn", "--from", secret)
	must(t, s.LeadAll(s.ctx, s.Stores[1]))
	s.holds(table, s.txn())
	s.await("PD's saved regions", func() bool {
		logs, _ := filepath.Glob(filepath.Join(s.PDs[0].DataDir(), "region-meta/*.log"))
		info, err := os.Stat(logs[0])
		return err == nil && info.Size()%4096 > 150
	})

	var found []string
	for _, dir := range []string{url, source.Opts.Dir, s.Opts.Dir} {
		found = slices.Concat(found, filesWith(t, dir, secret), filesWith(t, dir, fmt.Sprintf("%X", secret)))
	}
	return found
}

func TestEncryptionLeavesNoPlaintext(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	if found := spreadSecret(t, cluster.Encryption(key), "--encryption-key-file", key); len(found) > 0 {
		t.Errorf("plaintext in %q", found)
	}
}

// The search of the test above would find it.
func TestPlaintextWithoutEncryption(t *testing.T) {
	t.Parallel()
	found := strings.Join(spreadSecret(t, ""), "\n") + "\n"
	for _, kind := range []string{"/db/MANIFEST", ".sst\n", ".blob\n", ".log\n", "/raft-engine/", ".staged", ".tmp", "/meta/db/", "/meta/log/", "/region-meta/", "_default.sst"} {
		contains(t, found, kind)
	}
}

func TestEncryptionKeys(t *testing.T) {
	t.Parallel()
	url, first, second := t.TempDir(), newKey(t), newKey(t)
	current := "# no encryption\n"
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{StoreConfig: current + allow(url) + cluster.SmallFiles, PDConfig: current})
	servers := []*cluster.Process{s.PDs[0], s.Stores[0]}
	table := s.fill(s.raw(), 600)
	configure := func(next string) {
		s.Kill()
		for _, p := range servers {
			must(t, p.EditConfig(current, next))
		}
		current = next
	}
	row := 0
	serves := func(config string) {
		t.Helper()
		configure(config)
		must(t, s.StartStopped(s.ctx))
		s.holds(table, s.raw())
		must(t, table.Put(s.ctx, dataset.Span(row, row+100)))
		row += 100
	}
	refuses := func(config, want string) {
		t.Helper()
		configure(config)
		for _, p := range servers {
			must(t, p.Start())
			if !p.Wait(time.Minute) || p.Exit() == nil {
				t.Fatalf("%s has started with:\n%s", p.Name, config)
			}
			contains(t, p.Tail(), want)
		}
	}
	serves(cluster.Encryption(first))
	refuses(cluster.Encryption(second), "wrong master key")
	refuses("# none\n", "holds encrypted data")
	refuses(cluster.Encryption(first+"-missing"), "No such file")
	for program, p := range map[string]*cluster.Process{"pd-server": s.PDs[0], "tikv-server": s.Stores[0]} {
		configs, _ := filepath.Glob(filepath.Join(p.Dir(), "*.toml"))
		out, _ := exec.Command(filepath.Join(*bin, program), "--config-check", "--config", configs[0]).CombinedOutput()
		contains(t, string(out), first+"-missing")
		out, _ = exec.Command(filepath.Join(*bin, program), "--config-check", "--require-encryption").CombinedOutput()
		contains(t, string(out), "--require-encryption is set, but")
	}
	serves(cluster.Encryption(second) + fmt.Sprintf("security.encryption.previous-master-key = {type = \"file\", path = %q}\n", first))
	refuses(cluster.Encryption(first), "wrong master key: "+first)
	for _, method := range []string{"sm4-ctr", "plaintext", "aes128-ctr"} {
		serves(strings.Replace(cluster.Encryption(second), "aes256-ctr", method, 1))
	}

	s.backUp(url, "--encryption-key-file", first)
	s.refuses("is encrypted", "backup", "verify", url)
	s.refuses("wrong key", "backup", "verify", url, "--encryption-key-file", second)
}
