package process

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/meta_storagepb"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// tlsCaller is somebody with a certificate.
type tlsCaller struct{ ca, cert, key string }

func (who tlsCaller) transport() *http.Transport {
	return cluster.TransportWith(who.ca, who.cert, who.key)
}

// call sends an empty message to any kind of gRPC method and returns how the call ended.
func (who tlsCaller) call(t *testing.T, address, method string) error {
	t.Helper()
	return who.send(t, address, method, &etcdserverpb.StatusRequest{})
}

func (who tlsCaller) send(t *testing.T, address, method string, request any) error {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(who.transport().TLSClientConfig)))
	succeed(t, err)
	defer conn.Close()
	return conn.Invoke(testContext(t), method, request, &etcdserverpb.AuthEnableRequest{})
}

// http returns the status code and the body, or the error, as text.
func (who tlsCaller) http(method, address, path, body string) string {
	request, err := http.NewRequest(method, "https://"+address+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	reply, err := (&http.Client{Transport: who.transport(), Timeout: 20 * time.Second}).Do(request)
	if err != nil {
		return err.Error()
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	return fmt.Sprintf("status %d: %s", reply.StatusCode, text)
}

func (who tlsCaller) rawClient(t *testing.T, c *cluster.Cluster) *rawkv.Client {
	client, err := rawkv.NewClientWithOpts(context.Background(), strings.Split(c.PDAddrs(), ","),
		rawkv.WithSecurity(config.NewSecurity(who.ca, who.cert, who.key, nil)))
	succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// TestTLSMembers checks that a client's certificate opens what clients need and nothing else.
// cert-allowed-cn lists only the client: members are admitted by member-cn.
func TestTLSMembers(t *testing.T) {
	certificates, err := cluster.NewTLS(t.TempDir(), "tikv-member")
	succeed(t, err)
	certificates.AllowedCN, certificates.MemberCN = "app", "tikv-member"
	c := startWith(t, cluster.Options{PDs: 2, Stores: 2, TLS: certificates,
		PDConfig: "[security]\ncert-allowed-cn = ['app']\nmember-cn = ['tikv-member']\n"})
	member := tlsCaller{certificates.CA, certificates.Cert, certificates.Key}
	app := tlsCaller{ca: certificates.CA}
	app.cert, app.key, err = certificates.Sign("app")
	succeed(t, err)
	pd, store := c.PDs[0], c.Stores[0]
	mustServe(t, app.rawClient(t, c), "members")

	for address, path := range map[string]string{pd.Addrs[0]: "/pd/api/v1/config", store.Addrs[1]: "/config"} {
		for _, change := range []string{`{"security.member-cn": []}`, `{"security": {"member-cn": ["app"]}}`} {
			if got := app.http("POST", address, path, change); !strings.HasPrefix(got, "status 4") && !strings.HasPrefix(got, "status 5") {
				t.Errorf("POST %s %s: %s", path, change, got)
			}
		}
	}
	for _, service := range []struct{ address, prefix, methods string }{
		{store.Addrs[0], "/tikvpb.Tikv/", "Raft BatchRaft Snapshot"},
		{store.Addrs[0], "/deadlock.Deadlock/", "Detect"},
		{pd.Addrs[1], "/tikv.pd.meta.Peer/", "Messages Snapshot Members"},
		{pd.Addrs[0], "/etcdserverpb.Cluster/", "MemberAdd MemberUpdate MemberPromote"},
		{pd.Addrs[0], "/pdpb.PD/", "Bootstrap PutStore StoreHeartbeat RegionHeartbeat ReportBuckets AskSplit " +
			"AskBatchSplit ReportSplit ReportBatchSplit ReportMinResolvedTS"},
	} {
		for _, name := range strings.Fields(service.methods) {
			err := app.call(t, service.address, service.prefix+name)
			if status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), "member-cn") {
				t.Errorf("%s from a client: %v", name, err)
			}
			if err := member.call(t, service.address, service.prefix+name); status.Code(err) == codes.PermissionDenied {
				t.Errorf("%s from a member: %v", name, err)
			}
		}
	}
	for _, verb := range []string{"add", "update", "promote"} {
		wants(t, app.http("POST", pd.Addrs[0], "/v3/cluster/member/"+verb, "{}"), "status 403", "member-cn")
	}
	checkOnlyMembersJoin(t, c, member, app)

	checkProtectedKeys(t, c, member, app)

	for _, program := range []string{"tikv-server", "pd-server"} {
		wants(t, refused(t, program, "--config-check", pdConfigFlag(t, "security.member-cn = ['a']")), "member-cn requires")
	}
}

// checkProtectedKeys tries every way to write PD's own keys, on the leader and on a follower.
func checkProtectedKeys(t *testing.T, c *cluster.Cluster, member, app tlsCaller) {
	root := fmt.Sprintf("/pd/%d/", pdAnswer[struct{ ID uint64 }](t, c, "GET", "v1/cluster", "").ID)
	encode := func(key string) string { return base64.StdEncoding.EncodeToString([]byte(key)) }
	for _, pd := range c.PDs[:2] {
		post := func(who tlsCaller, verb, format string, args ...any) string {
			return who.http("POST", pd.Addrs[0], "/v3/kv/"+verb, fmt.Sprintf(format, args...))
		}
		for _, key := range []string{"/pd/cluster_id", root + "alloc_id", root + "timestamp", root + "raft", root + "raft/s/1"} {
			one := fmt.Sprintf(`{"key": %q}`, encode(key))
			wants(t, post(app, "put", "%s", one), "status 403", "member-cn")
			wants(t, post(app, "deleterange", "%s", one), "status 403")
			wants(t, post(app, "txn", `{"failure": [{"request_txn": {"success": [{"request_put": %s}]}}]}`, one), "status 403")
			wants(t, post(app, "range", "%s", one), "status 200")
		}
		for from, to := range map[string]string{"\x00": "\x00", "/pd/": "/pd0", root + "raft/s/": root + "raft/s0"} {
			wants(t, post(app, "deleterange", `{"key": %q, "range_end": %q}`, encode(from), encode(to)), "status 403")
		}
		for _, key := range []string{"/tidb/ddl/x", "/pd/cluster_id2", root + "raft0", root + "gc/x"} {
			wants(t, post(app, "put", `{"key": %q}`, encode(key)), "status 200")
		}
		wants(t, post(member, "deleterange", `{"key": %q}`, encode(root+"raft/none")), "status 200")

		key := []byte(root + "raft/none")
		put, del := &etcdserverpb.PutRequest{Key: key}, &etcdserverpb.DeleteRangeRequest{Key: key}
		op := &etcdserverpb.RequestOp{Request: &etcdserverpb.RequestOp_RequestDeleteRange{RequestDeleteRange: del}}
		// Lock's and Election's requests have the wire form of these: a key, or a message with one.
		leaderKey, err := proto.Marshal(&etcdserverpb.PutRequest{Value: key})
		succeed(t, err)
		for method, request := range map[string]any{
			"/etcdserverpb.KV/Put":               put,
			"/etcdserverpb.KV/DeleteRange":       del,
			"/etcdserverpb.KV/Txn":               &etcdserverpb.TxnRequest{Success: []*etcdserverpb.RequestOp{op}},
			"/meta_storagepb.MetaStorage/Put":    &meta_storagepb.PutRequest{Key: key},
			"/meta_storagepb.MetaStorage/Delete": &meta_storagepb.DeleteRequest{Key: key},
			"/v3lockpb.Lock/Lock":                put,
			"/v3lockpb.Lock/Unlock":              put,
			"/v3electionpb.Election/Campaign":    put,
			"/v3electionpb.Election/Proclaim":    &etcdserverpb.PutRequest{Key: leaderKey},
			"/v3electionpb.Election/Resign":      &etcdserverpb.PutRequest{Key: leaderKey},
		} {
			if err := app.send(t, pd.Addrs[0], method, request); status.Code(err) != codes.PermissionDenied {
				t.Errorf("%s from a client: %v", method, err)
			}
			if err := member.send(t, pd.Addrs[0], method, request); status.Code(err) == codes.PermissionDenied {
				t.Errorf("%s from a member: %v", method, err)
			}
		}
		succeed(t, app.send(t, pd.Addrs[0], "/etcdserverpb.KV/Put", &etcdserverpb.PutRequest{Key: []byte("/tidb/x")}))
	}
}

func checkOnlyMembersJoin(t *testing.T, c *cluster.Cluster, member, app tlsCaller) {
	join := func(name string, who tlsCaller) *cluster.Process {
		p, err := c.NewPD(name, "--join=https://"+c.PDs[0].Addrs[0], "--cacert="+who.ca, "--cert="+who.cert, "--key="+who.key)
		succeed(t, err)
		succeed(t, p.Start())
		return p
	}
	outsider := join("pd-refused", app)
	await(t, "the refusal", func() bool { return !outsider.Running() })
	wants(t, outsider.Tail(), "only cluster members")
	joined := join("pd-joins", member)
	await(t, "the new member", func() bool {
		return strings.Contains(app.http("GET", joined.Addrs[0], "/pd/api/v1/members", ""), "pd-joins") &&
			strings.Contains(app.http("POST", c.PDs[0].Addrs[0], "/v3/cluster/member/list", "{}"), "pd-joins")
	})
}

// swapSecret replaces the files in dir as the kubelet does: they are links into ..data, which is a
// link that is renamed over.
func swapSecret(t *testing.T, dir string, leaf *cluster.TLS, trusted ...*cluster.TLS) {
	version, err := os.MkdirTemp(dir, "..version")
	succeed(t, err)
	sources := map[string][]string{"tls.crt": {leaf.Cert}, "tls.key": {leaf.Key}}
	for _, authority := range trusted {
		sources["ca.crt"] = append(sources["ca.crt"], authority.CA)
	}
	for name, paths := range sources {
		var content []byte
		for _, path := range paths {
			part, err := os.ReadFile(path)
			succeed(t, err)
			content = append(content, part...)
		}
		succeed(t, os.WriteFile(filepath.Join(version, name), content, 0o600))
		if err := os.Symlink("..data/"+name, filepath.Join(dir, name)); !os.IsExist(err) {
			succeed(t, err)
		}
	}
	succeed(t, os.Symlink(filepath.Base(version), filepath.Join(dir, "..next")))
	succeed(t, os.Rename(filepath.Join(dir, "..next"), filepath.Join(dir, "..data")))
}

// awaitListeners waits until every port of every server serves the caller, or until none does.
func awaitListeners(t *testing.T, c *cluster.Cluster, who tlsCaller, served bool) {
	t.Helper()
	for _, p := range append(append([]*cluster.Process{}, c.PDs...), c.Stores...) {
		grpcPorts, httpPort := p.Addrs, p.Addrs[0]
		if strings.HasPrefix(p.Name, "store") {
			grpcPorts, httpPort = p.Addrs[:1], p.Addrs[1]
		}
		for _, address := range grpcPorts {
			await(t, "gRPC of "+p.Name, func() bool {
				return (status.Code(who.call(t, address, "/no.Such/Method")) == codes.Unimplemented) == served
			})
		}
		await(t, "HTTP of "+p.Name, func() bool {
			return strings.HasPrefix(who.http("GET", httpPort, "/nothing", ""), "status 404") == served
		})
	}
}

// TestTLSRotation replaces the authority and all certificates under load, in the three usual
// steps, and then makes the running servers open new connections of every kind.
func TestTLSRotation(t *testing.T) {
	first, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	second, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	dir := t.TempDir()
	swapSecret(t, dir, first, first)
	mounted := tlsCaller{dir + "/ca.crt", dir + "/tls.crt", dir + "/tls.key"}
	c := startWith(t, cluster.Options{PDs: 3, Stores: 3, TLS: &cluster.TLS{CA: mounted.ca, Cert: mounted.cert, Key: mounted.key}})
	ctx := testContext(t)
	awaitForwarding := func() {
		for _, p := range c.PDs {
			await(t, p.Name+" to pass a request to the leader", func() bool {
				return strings.HasPrefix(mounted.http("GET", p.Addrs[0], "/pd/api/v1/stores", ""), "status 200")
			})
		}
	}
	awaitForwarding()

	client := mounted.rawClient(t, c)
	mustServe(t, client, "rotation")
	loading, stopLoad := context.WithCancel(ctx)
	defer stopLoad()
	failure := make(chan error, 1)
	go func() {
		var err error
		for err == nil && loading.Err() == nil {
			err = client.Put(ctx, []byte("rotation"), []byte("load"))
			time.Sleep(5 * time.Millisecond)
		}
		failure <- err
	}()
	swapSecret(t, dir, first, first, second)
	awaitListeners(t, c, tlsCaller{first.CA, second.Cert, second.Key}, true)
	swapSecret(t, dir, second, first, second)
	awaitListeners(t, c, tlsCaller{second.CA, first.Cert, first.Key}, true)
	swapSecret(t, dir, second, second)
	awaitListeners(t, c, tlsCaller{second.CA, first.Cert, first.Key}, false)
	awaitListeners(t, c, mounted, true)
	stopLoad()
	succeed(t, <-failure)

	awaitForwarding()
	// With one of three stopped and one restarted, a quorum needs new connections from the third.
	c.PDs[2].Kill()
	c.Stores[2].Kill()
	restartTogether(t, c.PDs[1], c.Stores[1])
	succeed(t, c.TransferLeader(ctx, "rotation", c.Stores[1]))
	mustServe(t, mounted.rawClient(t, c), "rotation")
	// All members are new now, so the store that never restarted reconnects to report that it leads.
	restartTogether(t, c.PDs...)
	succeed(t, c.TransferLeader(ctx, "rotation", c.Stores[0]))
}
