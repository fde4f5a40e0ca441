package backup

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"

	"e2e/process/cluster"
	"e2e/process/minio"
)

func startS3(t *testing.T, env ...string) *minio.Server {
	address, err := cluster.FreeAddr()
	must(t, err)
	return minio.Start(t, address, env...)
}

func withEnv(t *testing.T, storeConfig string, env []string) *site {
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{StoreConfig: storeConfig, Prepare: func(p *cluster.Process) { p.SetEnv(env...) }})
	s.env = env
	return s
}

func TestS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	url := s3.URL("prod/a b+ü")
	config := allow(s3.URL("prod")) + "log.level = \"debug\"\n"
	source, target := single(t, config), withEnv(t, config, minio.Credentials())
	table := source.fill(source.txn(), max(*rows, 5000)) // More than two parts of an upload.
	must(t, source.Split(source.ctx, boundary(table.Key(100))))

	source.refuses("no S3 credentials", "backup", "create", url)
	printed := source.refuses("SignatureDoesNotMatch", "backup", "list", url+"&access-key="+minio.AccessKey+"&secret-access-key=x"+minio.SecretKey)
	source.env = minio.Credentials()
	printed += source.refuses("NoSuchBucket", "backup", "list", strings.Replace(url, minio.Bucket, "missing", 1))
	printed += source.refuses("allowed-locations", "backup", "create", s3.URL("production"))
	printed += source.refuses("no S3 credentials", "backup", "create", url, "--no-send-credentials")

	// Kills the server once the command has moved some data.
	breakDuring := func(s *site, series string, args ...string) string {
		var out bytes.Buffer
		cmd := s.command(append(args, "--rate-limit", "4MiB", "--retry-for", "1s")...)
		cmd.Stderr = &out
		must(t, cmd.Start())
		s.await("the first file", func() bool { return s.metric(0, series) > 0 })
		s3.Kill()
		if cmd.Wait() == nil {
			t.Fatalf("%v succeeded without the bucket", args)
		}
		contains(t, out.String(), "Connection refused")
		s3.Serve(t)
		return out.String()
	}
	printed += breakDuring(source, bytesBackedUp, "backup", "create", url, "--name", "first")
	target.refuses("no complete backup", "restore", url)
	source.backUp(url, "--name", "first")
	source.ctl("backup", "verify", url)

	contains(t, breakDuring(target, bytesRestored, "restore", url), "The cluster is incomplete")
	target.ctl("restore", url, "--no-send-credentials")
	target.holds(table, target.txn())

	source.backUp(url, "--name", "second", "--keep-last", "1")
	if left := source.list(url); len(left) != 1 || left[0].Name != "second" {
		t.Errorf("after pruning: %v", left)
	}
	leaks := append(filesWith(t, source.Opts.Dir, minio.SecretKey), filesWith(t, target.Opts.Dir, minio.SecretKey)...)
	if len(leaks) > 0 || strings.Contains(printed, minio.SecretKey) {
		t.Errorf("the secret key shows in %v or in:\n%s", leaks, printed)
	}
}

func TestAnIncrementWhoseParentIsDeletedAtTheLastMoment(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	var s *site
	var armed atomic.Bool
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(s3.Endpoint, "http://")
		if r.In.Method == http.MethodPut && strings.HasSuffix(r.In.URL.Path, "/manifest.json") && armed.Swap(false) {
			if out, err := s.command("backup", "delete", s3.URL("prod"), "--name=parent").CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		}
	}})
	t.Cleanup(proxy.Close)
	url := strings.Replace(s3.URL("prod"), s3.Endpoint, proxy.URL, 1)
	s = withEnv(t, allow(url), minio.Credentials())
	s.ctl("txn", "put", "a", "1")
	// The first parent is a full backup.  The second is an increment, whose own parent can take its place.
	for i, want := range []string{"making a full backup: backup parent is missing", "is complete: incremental"} {
		s.backUp(url, "--name=parent", "--incremental")
		armed.Store(true)
		name := fmt.Sprint("--name=child-", i)
		contains(t, s.ctl("backup", "create", url, name, "--incremental"), want)
		s.ctl("backup", "verify", url, name)
	}
}

func TestListingWithoutEnd(t *testing.T) {
	t.Parallel()
	s := withEnv(t, "", minio.Credentials())
	for want, step := range map[string]string{"must support ListObjectsV2": "", "does not end": "x"} {
		page := strings.Repeat("<Contents><Key>"+strings.Repeat("k", 1000)+"</Key></Contents>", 1000)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "<ListBucketResult>%s<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken></ListBucketResult>",
				page, r.FormValue("continuation-token")+step)
		}))
		t.Cleanup(server.Close)
		s.refuses(want, "backup", "list", "s3://bucket?endpoint="+server.URL)
	}
}

// identityProvider stands for Kubernetes as the issuer of a service account's token.
func identityProvider(t *testing.T) (url, token string) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	encode := base64.RawURLEncoding.EncodeToString
	// One document serves as both the configuration and the set of keys.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"jwks_uri": "http://%s/keys", "keys": [{"kty": "RSA", "kid": "1", "e": "AQAB", "n": %q}]}`, r.Host, encode(key.N.Bytes()))
	}))
	t.Cleanup(server.Close)
	claims := fmt.Appendf(nil, `{"sub": "tikv", "aud": "sts", "policy": "readwrite", "exp": %d}`, time.Now().Add(time.Hour).Unix())
	token = encode([]byte(`{"alg": "RS256", "kid": "1"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(token))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
	must(t, err)
	return server.URL, token + "." + encode(signature)
}

func TestS3WebIdentity(t *testing.T) {
	t.Parallel()
	issuer, token := identityProvider(t)
	s3 := startS3(t, "MINIO_IDENTITY_OPENID_CONFIG_URL="+issuer, "MINIO_IDENTITY_OPENID_CLIENT_ID=sts")
	tokenFile := filepath.Join(t.TempDir(), "token")
	url := s3.URL("")
	s := withEnv(t, allow(url), []string{"AWS_WEB_IDENTITY_TOKEN_FILE=" + tokenFile, "AWS_ENDPOINT_URL_STS=" + s3.Endpoint})
	s.ctl("txn", "put", "k", "v")
	must(t, os.WriteFile(tokenFile, []byte(token[:len(token)-8]), 0o600))
	s.refuses("cannot get credentials for the web identity", "backup", "create", url)
	must(t, os.WriteFile(tokenFile, []byte(token+"\n"), 0o600))
	if made := s.backUp(url); made.Keys != 1 {
		t.Errorf("%+v", made)
	}
	s.ctl("backup", "verify", url)
}
