package backup

// Every server that these tests name is their own, on loopback.

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	brpb "github.com/pingcap/kvproto/pkg/brpb"

	"e2e/process/minio"
)

func mockServer(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// tripwire is a server that must get no request.
func tripwire(t *testing.T) string {
	return mockServer(t, func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("unexpected request: %s %s", r.Method, r.URL)
		w.WriteHeader(http.StatusForbidden)
	})
}

func emptyBucket(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<ListBucketResult/>") }

func s3Error(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func fileHolding(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// listBucket runs `backup list` with no other environment than env.  It must fail with wantError, or succeed if that is "".
func listBucket(t *testing.T, endpoint, wantError string, env ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(*bin, "tikv-ctl"), "backup", "list", "s3://bucket?endpoint="+endpoint)
	cmd.Env = append([]string{"HOME=" + t.TempDir()}, env...)
	out, err := cmd.CombinedOutput()
	if (err == nil) != (wantError == "") || strings.Contains(string(out), "hidden") || strings.Contains(string(out), "--cacert") {
		t.Fatalf("with %q: %v\n%s", env, err, out)
	}
	contains(t, string(out), wantError)
}

func TestS3CredentialSources(t *testing.T) {
	t.Parallel()
	bucket := mockServer(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Authorization"), "=good/") && r.Header.Get("X-Amz-Security-Token") == "session" {
			emptyBucket(w, r)
		} else {
			s3Error(w, 400, "ExpiredToken")
		}
	})
	const answer = `{"Version": 1, "AccessKeyId": %q, "SecretAccessKey": "hidden", %q: "session", "Expiration": "2100-01-01T00:00:00Z"}`
	const roles = "GET /latest/meta-data/iam/security-credentials/"
	var agentCalls, stsCalls atomic.Int32
	source := mockServer(t, func(w http.ResponseWriter, r *http.Request) {
		call, hasToken := r.Method+" "+r.URL.Path, r.Header.Get("X-Aws-Ec2-Metadata-Token") == "ec2"
		switch {
		case call == "GET /agent" && agentCalls.Add(1) == 1:
			fmt.Fprintf(w, answer, "expired", "Token")
		case call == "GET /agent" && r.Header.Get("Authorization") == "pod", call == roles+"role" && hasToken:
			fmt.Fprintf(w, answer, "good", "Token")
		case call == "PUT /latest/api/token" && r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds") != "":
			fmt.Fprint(w, "ec2")
		case call == roles && hasToken:
			fmt.Fprint(w, "role")
		case call == "POST /" && stsCalls.Add(1) == 1:
			s3Error(w, 400, "IDPCommunicationError")
		case r.FormValue("WebIdentityToken") == "pod" && r.FormValue("RoleArn") == "arn":
			fmt.Fprint(w, "<R><AccessKeyId>good</AccessKeyId><SecretAccessKey>hidden</SecretAccessKey><SessionToken>session</SessionToken></R>")
		default:
			http.NotFound(w, r)
		}
	})
	token := fileHolding(t, "pod\n")
	profile := func(lines string) string { return "AWS_CONFIG_FILE=" + fileHolding(t, "[default]\n"+lines) }

	// The bucket is its own proxy here, and could not answer for an agent.
	agent, proxy := "AWS_CONTAINER_CREDENTIALS_FULL_URI="+source+"/agent", "HTTP_PROXY="+bucket
	listBucket(t, bucket, "", agent, proxy, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="+token)
	listBucket(t, bucket, "container's role: the server answered 404", agent, "AWS_CONTAINER_AUTHORIZATION_TOKEN=hidden")
	listBucket(t, bucket, "control character", agent, "AWS_CONTAINER_AUTHORIZATION_TOKEN=pod\r\na: hidden")
	listBucket(t, bucket, "", "AWS_EC2_METADATA_SERVICE_ENDPOINT="+source, proxy, "AWS_EC2_METADATA_DISABLED=false")
	listBucket(t, bucket, "no S3 credentials", "AWS_EC2_METADATA_SERVICE_ENDPOINT="+tripwire(t))
	listBucket(t, bucket, "", "AWS_ENDPOINT_URL_STS="+source, "HTTPS_PROXY="+tripwire(t), profile("role_arn=arn\nweb_identity_token_file="+token))
	listBucket(t, bucket, "", profile("credential_process=cat "+fileHolding(t, fmt.Sprintf(answer, "good", "SessionToken"))))
	listBucket(t, bucket, "Version 1", profile("credential_process=echo hidden"))
	listBucket(t, bucket, "exit code 3", profile(`credential_process=sh -c "echo hidden >&2; exit 3"`))
	listBucket(t, bucket, "have expired", profile("aws_access_key_id=old\naws_secret_access_key=hidden"))
}

func TestS3ProxyAndPrivateCA(t *testing.T) {
	t.Parallel()
	bucket := httptest.NewTLSServer(http.HandlerFunc(emptyBucket))
	t.Cleanup(bucket.Close)
	proxy := mockServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic YTpi" { // a:b
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		server, err := net.Dial("tcp", bucket.Listener.Addr().String())
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		client, _, _ := http.NewResponseController(w).Hijack()
		defer client.Close()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(client, server)
		io.Copy(server, client)
	})
	list := func(wantError string, env ...string) {
		t.Helper()
		listBucket(t, bucket.URL, wantError, append(env, minio.Credentials()...)...)
	}
	ca := fileHolding(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: bucket.Certificate().Raw})))
	list("set AWS_CA_BUNDLE or SSL_CERT_FILE")
	list("", "SSL_CERT_FILE="+ca, "HTTPS_PROXY="+tripwire(t), "NO_PROXY=127.0.0.0/8")
	list("", "AWS_CA_BUNDLE="+ca, "HTTPS_PROXY="+strings.Replace(proxy, "//", "//a:b@", 1))
	list("the proxy answered 407", "AWS_CA_BUNDLE="+ca, "HTTPS_PROXY="+strings.Replace(proxy, "//", "//a:hidden@", 1))
}

func TestS3Connections(t *testing.T) {
	t.Parallel()
	var seen sync.Map
	moved := mockServer(t, func(w http.ResponseWriter, r *http.Request) {
		// Only a second request on one connection succeeds.
		if _, kept := seen.LoadOrStore(r.RemoteAddr, true); kept && r.URL.Path == "/gateway/bucket/" {
			emptyBucket(w, r)
			return
		}
		w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
		s3Error(w, 301, "PermanentRedirect")
	})
	listBucket(t, moved+"/gateway", "", minio.Credentials()...)

	elsewhere := tripwire(t)
	listBucket(t, mockServer(t, http.RedirectHandler(elsewhere+"/bucket/?hidden", http.StatusTemporaryRedirect).ServeHTTP), "redirects to "+elsewhere, minio.Credentials()...)
	listBucket(t, mockServer(t, func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, 17<<20)) }), "too large", minio.Credentials()...)
}

func TestS3ProfilesAndEndpointVariables(t *testing.T) {
	t.Parallel()
	s3, url := startS3(t), "s3://"+minio.Bucket+"/prod"
	// The proxy would catch a request to a default host.
	base := []string{"https_proxy=" + tripwire(t), "no_proxy=127.0.0.1", "AWS_ENDPOINT_URL=" + s3.Endpoint}
	profiles := "AWS_CONFIG_FILE=" + fileHolding(t, fmt.Sprintf("[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n"+
		"[profile role]\nrole_arn=arn:aws:iam::1:role/backup\nsource_profile=default\n", minio.AccessKey, minio.SecretKey))

	s := withEnv(t, allow(url), base)
	s.ctl("txn", "put", "k", "v")
	s.env = append(s.env, profiles)
	s.backUp(url) // The profile's keys are sent.
	s.env = append(s.env, "AWS_PROFILE=role")
	s.ctl("backup", "verify", url)
	s.refuses("no S3 credentials", "backup", "create", url) // A role's are not.

	other := withEnv(t, allow(url), append(base, "AWS_ENDPOINT_URL_S3="+tripwire(t)))
	other.ctl("txn", "put", "k", "v")
	other.env = append(base, profiles)
	other.refuses("allowed-locations", "backup", "create", url)

	// Nor does that store pass a client's credentials to an endpoint that the client has not named.
	calls := other.storeCalls()
	bucket := &brpb.S3{Bucket: minio.Bucket, Prefix: "prod", AccessKey: "key", SecretAccessKey: "secret", ForcePathStyle: true}
	stream, err := brpb.NewBackupClient(calls.conn(other.Stores[0].Addrs[0])).Backup(other.ctx, &brpb.BackupRequest{
		ClusterId: calls.header.ClusterId, EndVersion: calls.timestamp(),
		StorageBackend: &brpb.StorageBackend{Backend: &brpb.StorageBackend_S3{S3: bucket}}})
	must(t, err)
	contains(t, fmt.Sprint(stream.Recv()), "must name its endpoint")
}
