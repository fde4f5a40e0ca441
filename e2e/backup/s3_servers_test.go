package backup

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"e2e/process/cluster"
	"e2e/process/minio"
)

func loopbackPort(t *testing.T) string {
	address, err := cluster.FreeAddr()
	must(t, err)
	return address[strings.LastIndex(address, ":")+1:]
}

// serveBucket runs a server with MinIO's account until the test ends, and waits for an answer from the port.
func serveBucket(t *testing.T, name, dir, port string, args ...string) (endpoint string) {
	p := cluster.Command(name, dir, minio.Install(t, name), args...)
	p.SetEnv(append(minio.Credentials(), "HOME="+dir, "TMPDIR="+dir)...)
	must(t, p.Start())
	t.Cleanup(p.Kill)
	endpoint = "http://127.0.0.1:" + port
	must(t, cluster.Poll(t.Context(), name, func() error {
		if !p.Running() {
			t.Fatalf("%s has ended: %s", name, p.Tail())
		}
		response, err := http.Get(endpoint)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}))
	return endpoint
}

func startRclone(t *testing.T) string {
	dir, port := t.TempDir(), loopbackPort(t)
	must(t, os.MkdirAll(filepath.Join(dir, "data", minio.Bucket), 0o755))
	return serveBucket(t, "rclone", dir, port, "serve", "s3", "--addr=127.0.0.1:"+port,
		"--auth-key="+minio.AccessKey+","+minio.SecretKey, dir+"/data")
}

func startSeaweedFS(t *testing.T) string {
	dir, ports := t.TempDir(), map[string]string{}
	args := []string{"server", "-s3", "-dir=" + dir, "-ip=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=256", "-volume.max=32", "-s3.port.iceberg=0",
		"-filer.localSocket=" + dir + "/filer.sock", "-s3.localSocket=" + dir + "/s3.sock"}
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		ports[part] = loopbackPort(t)
		grpc := loopbackPort(t)
		args = append(args, fmt.Sprintf("-%s.port=%s", part, ports[part]), fmt.Sprintf("-%s.port.grpc=%s", part, grpc))
		t.Cleanup(func() { os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%s.sock", part, grpc)) })
	}
	endpoint := serveBucket(t, "seaweedfs", dir, ports["s3"], args...)
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%s/buckets/%s/", ports["filer"], minio.Bucket), "", nil)
	must(t, err)
	must(t, response.Body.Close())
	return endpoint
}

func TestS3Servers(t *testing.T) {
	t.Parallel()
	for name, serve := range map[string]func(*testing.T) string{
		"MinIO":     func(t *testing.T) string { return startS3(t).Endpoint },
		"SeaweedFS": startSeaweedFS,
		"rclone":    startRclone,
	} {
		t.Run(name, func(t *testing.T) {
			url := fmt.Sprintf("s3://%s/prod/a b+ü?endpoint=%s", minio.Bucket, serve(t))
			source, target := withEnv(t, allow(url), minio.Credentials()), withEnv(t, allow(url), minio.Credentials())
			source.refuses("SignatureDoesNotMatch", "backup", "list", url+"&access-key="+minio.AccessKey+"&secret-access-key=wrong")
			table := source.fill(source.txn(), 5000)
			source.backUp(url, "--name", "first")
			if made := source.backUp(url, "--name", "second"); made.Size <= 16<<20 {
				t.Fatalf("%d bytes in a region's two files may need no multipart upload", made.Size)
			}
			source.ctl("txn", "put", "later", "value")
			source.backUp(url, "--incremental")
			source.ctl("backup", "prune", url, "--keep-last", "1")
			if left := source.list(url); len(left) != 2 || left[0].Name != "second" {
				t.Errorf("after pruning: %v", left)
			}
			source.ctl("backup", "verify", url)
			target.ctl("restore", url)
			target.holds(table, target.txn())
			contains(t, target.ctl("txn", "get", "later"), "value")

			standby := withEnv(t, allow(url), minio.Credentials())
			newPair(url, source, standby)
			source.ctl("txn", "put", "last", "value")
			t.Log(standby.ctl("standby", "switchover", url, "--max-pause=1m"))
			contains(t, standby.ctl("txn", "get", "last"), "value")
		})
	}
}
