package backup

import (
	"os"
	"os/exec"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/process/minio"
)

func (s *site) br(args ...string) {
	s.t.Helper()
	cmd := exec.CommandContext(s.ctx, os.Getenv("BR"), append(args, "--pd", s.PDAddrs(), "--s3.region", "us-east-1")...)
	cmd.Env = append(minio.Credentials(), "BR_LOG_TO_TERM=1", "AWS_EC2_METADATA_DISABLED=true")
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("br %q: %v\n%s", args, err, out[max(len(out)-5000, 0):])
	}
}

// BR restores its own backups, and those of tikv-ctl.
func TestBR(t *testing.T) {
	if os.Getenv("BR") == "" {
		t.Skip("set BR to the path of the original br")
	}
	address, err := cluster.FreeAddr()
	must(t, err)
	bucket := minio.Start(t, address)
	config := allow(bucket.URL("")) + smallBackups
	for kind, connect := range map[string]func(*site) dataset.Client{
		"txn": func(s *site) dataset.Client { return s.txn() },
		"raw": func(s *site) dataset.Client { return s.raw() },
	} {
		t.Run(kind, func(t *testing.T) {
			source, key := single(t, config), newKey(t)
			source.env = minio.Credentials()
			table := source.fill(connect(source), *rows)
			flags := []string{kind, "--crypter.method", "aes256-ctr", "--crypter.key-file", key, "-s"}
			source.br(append(append([]string{"backup"}, flags...), bucket.URL(kind))...)
			ours := source.backUp(bucket.URL("ours"), "--encryption-key-file", key)
			for _, prefix := range []string{kind, "ours/" + ours.Cluster + "/" + ours.Name + "/" + kind} {
				target := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: config})
				target.br(append(append([]string{"restore"}, flags...), bucket.URL(prefix))...)
				target.crash()
				target.holds(table, connect(target))
				target.Kill()
			}
		})
	}
}
