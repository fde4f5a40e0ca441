package tenants

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// declaredMethods returns every method that proto/ declares, by its path.
func declaredMethods(t *testing.T) map[string]protoreflect.MethodDescriptor {
	sources, err := filepath.Glob("../../proto/*.proto")
	require.NoError(t, err)
	out := filepath.Join(t.TempDir(), "descriptors")
	text, err := exec.Command("protoc", append([]string{"-I../..", "--include_imports", "-o" + out}, sources...)...).CombinedOutput()
	require.NoError(t, err, "%s", text)
	encoded, err := os.ReadFile(out)
	require.NoError(t, err)
	set := &descriptorpb.FileDescriptorSet{}
	require.NoError(t, proto.Unmarshal(encoded, set))
	files, err := protodesc.NewFiles(set)
	require.NoError(t, err)
	methods := map[string]protoreflect.MethodDescriptor{}
	for file := range files.RangeFiles {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				method := service.Methods().Get(j)
				methods[fmt.Sprintf("/%s/%s", service.FullName(), method.Name())] = method
			}
		}
	}
	return methods
}

// listedRoutes returns the HTTP routes of the rules, but not what the rules say about them.
func listedRoutes(t *testing.T) (routes []string) {
	source, err := os.ReadFile("../../lib/access/rules.cc")
	require.NoError(t, err)
	joined := regexp.MustCompile(`"\s+"`).ReplaceAllString(string(source), "")
	for _, rule := range regexp.MustCompile(`"([A-Z]+ /[^"]*)",\s*"([^"]*)"`).FindAllStringSubmatch(joined, -1) {
		for name := range strings.FieldsSeq(rule[2]) {
			routes = append(routes, rule[1]+name)
		}
	}
	require.Greater(t, len(routes), 200)
	return routes
}

// aimAtB fills every field that names a key, lease, keyspace or region with one of team b's.
func (s *sharedPD) aimAtB(m protoreflect.Message, depth int) proto.Message {
	values := map[string]any{
		"cluster_id/uint64": s.id, "key/bytes": []byte("b/key"), "name/bytes": []byte("b/lock"), "name/string": "b",
		"ID/int64": int64(s.leaseOfB), "keyspace_id/uint32": s.keyspace["b"], "value/uint32": s.keyspace["b"],
		"region_id/uint64": s.region["b"], "config_path/string": "/global/config/b", "action/enum": protoreflect.EnumNumber(1),
		"count/uint32": uint32(1), "resource_group_name/string": "default",
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		value, known := values[fmt.Sprintf("%s/%s", f.Name(), f.Kind())]
		switch {
		case f.IsMap() || depth > 3 || f.ContainingOneof() != nil && m.WhichOneof(f.ContainingOneof()) != nil:
		case f.Message() != nil && f.IsList():
			s.aimAtB(m.Mutable(f).List().AppendMutable().Message(), depth+1)
		case f.Message() != nil:
			s.aimAtB(m.Mutable(f).Message(), depth+1)
		case known && !f.IsList():
			m.Set(f, protoreflect.ValueOf(value))
		}
	}
	return m.Interface()
}

// firstAnswer sends one request to a method of any kind.
func firstAnswer(ctx context.Context, conn *grpc.ClientConn, path string, request, answer proto.Message) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, path)
	if err != nil {
		return err
	}
	_ = stream.SendMsg(request) // RecvMsg has the reason of a failure.
	_ = stream.CloseSend()
	return stream.RecvMsg(answer)
}

// Stated apart from the rules: what each caller may send although it aims at team b.
const (
	strangersRPCs = `Health/.*|/(GetMembers|GetClusterInfo|Tso|GetStore|GetAllStores|Get(Prev)?Region|GetRegionByID|QueryRegion|` +
		`(Batch)?ScanRegions|GetGCState|LoadKeyspace|MemberList)`
	tenantsRPCs  = strangersRPCs + `|/(IsBootstrapped|GetMinTS|GetExternalTimestamp|GetGCSafePoint(V2)?|LeaseLeases|Status|AuthStatus|Authenticate)`
	monitorsRPCs = tenantsRPCs + `|/(GetClusterConfig|IsSnapshotRecovering|GetAllKeyspaces(GCStates)?|WatchKeyspaces|GetOperator|` +
		`ListResourceGroups|GetResourceGroup)`

	strangersRoutes = `GET /(status|ready|version|(pd/(api/v1/)?)?(health|ping)|pd/api/v2/(ready|livez).*)|POST /v3/cluster/member/list`
	tenantsRoutes   = strangersRoutes + `|GET /pd/api/v1/(version|min-resolved-ts.*)|POST /v3/(maintenance/status|lease/leases)`
	monitorsRoutes  = tenantsRoutes + `|GET .*`
	adminsReads     = `pprof|recovery-info|safe-ts|v1/locks`
)

func (s *sharedPD) sendEveryMethod(t *testing.T, who cluster.Identity, allowed string) {
	open := regexp.MustCompile("(" + allowed + ")$")
	leader, follower := dial(t, who, s.leader.Addrs[0]), dial(t, who, s.follower.Addrs[0])
	forged := metadata.AppendToOutgoingContext(guard(t), "tikv-caller", "<"+cluster.MemberName+">")
	ways := map[string]struct {
		ctx  context.Context
		conn *grpc.ClientConn
	}{"leader": {forged, leader}, "follower": {forged, follower}, "forwarded": {s.forwarded(forged), follower}}
	refusals := 0
	for path, method := range s.methods {
		for name, way := range ways {
			answer := dynamicpb.NewMessage(method.Output())
			err := firstAnswer(way.ctx, way.conn, path, s.aimAtB(dynamicpb.NewMessage(method.Input()), 0), answer)
			text := fmt.Sprint(answer, err)
			assert.NotContains(t, text, secretOfB, "%s, %s", path, name)
			assert.NotContains(t, text, fmt.Sprint(int64(s.leaseOfB)), "%s, %s", path, name)
			if status.Code(err) == codes.Unimplemented || name == "follower" && strings.Contains(text, "not leader") {
				continue
			}
			refused := status.Code(err) == codes.PermissionDenied || strings.Contains(text, deniedTo(who, `\"`))
			assert.Equal(t, !open.MatchString(path), refused, "%s, %s: %.300s", path, name, text)
			if refused {
				refusals++
			}
		}
	}
	require.Greater(t, refusals, 250)
}

func (s *sharedPD) gatewayBody(route string) string {
	for path, method := range s.methods {
		if strings.HasPrefix(path, "/etcdserverpb.") && strings.HasPrefix(route, "POST /v3/") &&
			strings.EqualFold(strings.TrimPrefix(string(method.Name()), "Lease"), filepath.Base(route)) {
			return protojson.Format(s.aimAtB(dynamicpb.NewMessage(method.Input()), 0))
		}
	}
	return ""
}

func (s *sharedPD) sendEveryRoute(t *testing.T, who cluster.Identity, allowed string) {
	open, closed, parameter := regexp.MustCompile("^("+allowed+")$"), regexp.MustCompile(adminsReads), regexp.MustCompile(`\{\w+\}`)
	transport := cluster.TransportWith(who.CA, who.Cert, who.Key)
	transport.DisableKeepAlives = false
	client := &http.Client{Transport: transport, Timeout: cluster.HangGuard}
	defer client.CloseIdleConnections()
	for _, route := range listedRoutes(t) {
		method, path, _ := strings.Cut(parameter.ReplaceAllString(strings.Replace(route, "{file}", "main.js", 1), "1"), " ")
		served := false
		for _, address := range []string{s.leader.Addrs[0], s.follower.Addrs[0], s.Stores[0].Addrs[1]} {
			request, err := http.NewRequest(method, "https://"+address+path, strings.NewReader(s.gatewayBody(route)))
			require.NoError(t, err)
			request.Header.Set("Tikv-Caller", "<"+cluster.MemberName+">")
			reply, err := client.Do(request)
			require.NoError(t, err, route)
			body, err := io.ReadAll(reply.Body)
			reply.Body.Close()
			require.NoError(t, err, route)
			if string(body) == "404 page not found\n" {
				continue
			}
			served = true
			assert.NotContains(t, string(body), secretOfB, route)
			assert.NotContains(t, string(body), fmt.Sprint(int64(s.leaseOfB)), route)
			assert.Equal(t, !open.MatchString(route) || closed.MatchString(route), reply.StatusCode == http.StatusForbidden,
				"%s at %s: %d %.200s", route, address, reply.StatusCode, body)
		}
		// Some handlers give the same 404 for these arguments, so only a caller whom they refuse can tell.
		assert.True(t, served || allowed == monitorsRoutes, "no server has the route of the rule %s", route)
	}
}

func TestEveryCallToPD(t *testing.T) {
	s := startSharedPD(t)
	s.methods = declaredMethods(t)
	for _, log := range []string{s.leader.Read("pd.log"), s.Stores[0].Read("tikv.log")} {
		require.NotEmpty(t, log)
		assert.Empty(t, regexp.MustCompile(`no access rule.*`).FindAllString(log, -1), "add these to lib/access/rules.cc")
	}
	monitor := grant(t, s.Cluster, "watcher", `{"role": "monitor"}`)
	stranger, err := s.NewIdentity("stranger")
	require.NoError(t, err)
	before := s.records(t)
	for who, allowed := range map[cluster.Identity][2]string{
		s.a: {tenantsRPCs, tenantsRoutes}, monitor: {monitorsRPCs, monitorsRoutes}, stranger: {strangersRPCs, strangersRoutes},
	} {
		t.Run(who.Name, func(t *testing.T) {
			s.sendEveryMethod(t, who, allowed[0])
			s.sendEveryRoute(t, who, allowed[1])
		})
	}
	require.Equal(t, before, s.records(t))

	for _, command := range []string{"cluster", "store list", "region list", "gc", "access status", "keyspace list"} {
		args := append([]string{"--pd", "https://" + s.follower.Addrs[0], "--cacert", monitor.CA, "--cert", monitor.Cert, "--key", monitor.Key},
			strings.Fields(command)...)
		out, err := exec.CommandContext(guard(t), filepath.Join(*bin, "tikv-ctl"), args...).CombinedOutput()
		assert.NoError(t, err, "a monitor's tikv-ctl %s: %s", command, out)
	}
}
