package tenants

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/util/codec"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const secretOfB = "b's secret"

// sharedPD has three members and the teams a and b. Each has an etcd prefix and a keyspace with its own GC;
// team a also has the keyspace "unified", which has none.
type sharedPD struct {
	*cluster.Cluster
	id               uint64
	leader, follower *cluster.Process
	a, b             cluster.Identity
	keyspace         map[string]uint32
	region           map[string]uint64 // The first with a keyspace's transactional keys.
	leaseOfB         clientv3.LeaseID
	methods          map[string]protoreflect.MethodDescriptor
}

func startSharedPD(t *testing.T) *sharedPD {
	s := &sharedPD{keyspace: map[string]uint32{}, region: map[string]uint64{}}
	s.Cluster = startEnforcing(t, cluster.Options{PDs: 3, StoreConfig: apiV2, PDConfig: "election-interval = \"3s\"\ngc.lifetime = \"0s\"\n"})
	members, err := pdpb.NewPDClient(dial(t, s.Member(), s.PDs[0].Addrs[0])).GetMembers(guard(t), &pdpb.GetMembersRequest{})
	require.NoError(t, err)
	s.id = members.Header.ClusterId
	for _, p := range s.PDs {
		if p.Name == members.Leader.Name {
			s.leader = p
		} else {
			s.follower = p
		}
	}
	for name, gc := range map[string]string{"a": "keyspace_level", "b": "keyspace_level", "unified": "unified"} {
		var created struct{ ID uint32 }
		body := fmt.Sprintf(`{"name": %q, "config": {"gc_management_type": %q}}`, name, gc)
		require.NoError(t, s.Admin("POST", "/pd/api/v2/keyspaces", body, &created))
		s.keyspace[name] = created.ID
	}
	s.a = grant(t, s.Cluster, "team-a", `{"keyspaces": ["a", "unified"], "etcd_prefixes": ["a/"]}`)
	s.b = grant(t, s.Cluster, "team-b", `{"keyspaces": ["b"], "etcd_prefixes": ["b/"]}`)
	for name := range s.keyspace {
		found, err := s.pd(t, s.Member(), s.leader).GetRegion(guard(t), &pdpb.GetRegionRequest{Header: s.header(), RegionKey: s.border(name)})
		require.NoError(t, err)
		s.region[name] = found.Region.Id
	}
	lease, err := etcdAs(t, s.b, s.leader).Grant(guard(t), 3600)
	require.NoError(t, err)
	s.leaseOfB = lease.ID
	for _, key := range []string{"b/key", "b/lock/1", "/global/config/b/b"} {
		_, err = etcdAs(t, s.Member(), s.leader).Put(guard(t), key, secretOfB, clientv3.WithLease(lease.ID))
		require.NoError(t, err)
	}
	s.records(t)
	return s
}

func (s *sharedPD) header() *pdpb.RequestHeader { return &pdpb.RequestHeader{ClusterId: s.id} }

func (s *sharedPD) prefix(keyspace string) string {
	return string([]byte{'x', 0, 0, byte(s.keyspace[keyspace])})
}

func (s *sharedPD) border(keyspace string) []byte {
	return codec.EncodeBytes(nil, []byte(s.prefix(keyspace)))
}

func (s *sharedPD) pd(t *testing.T, who cluster.Identity, at *cluster.Process) pdpb.PDClient {
	return pdpb.NewPDClient(dial(t, who, at.Addrs[0]))
}

func (s *sharedPD) forwarded(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "pd-forwarded-host", "https://"+s.leader.Addrs[0])
}

// records returns the metadata, without what PD changes by itself. The follower has caught up afterwards.
func (s *sharedPD) records(t *testing.T) map[string]string {
	all, err := etcdAs(t, s.Member(), s.follower).Get(guard(t), "", clientv3.WithPrefix())
	require.NoError(t, err)
	moving := regexp.MustCompile(`^/pd/\d+/(timestamp|alloc_id|raft/[rs]/|member/|merged_regions/)`)
	records := map[string]string{}
	for _, kv := range all.Kvs {
		if !moving.Match(kv.Key) {
			records[string(kv.Key)] = kv.String()
		}
	}
	return records
}

func etcdAs(t *testing.T, who cluster.Identity, at *cluster.Process) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + at.Addrs[0]}, Logger: zap.NewNop(),
		TLS: cluster.TransportWith(who.CA, who.Cert, who.Key).TLSClientConfig})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func deniedTo(who cluster.Identity, quote string) string {
	return "permission denied for " + quote + who.Name + quote
}

// outcomes returns two checks of a call's results: that it succeeded, and that it was refused to this name.
func outcomes(t *testing.T, who cluster.Identity) (passes, refused func(any, error)) {
	passes = func(answer any, err error) {
		t.Helper()
		require.NoError(t, err)
		if pd, ok := answer.(interface{ GetHeader() *pdpb.ResponseHeader }); ok {
			require.Nil(t, pd.GetHeader().GetError())
		}
	}
	return passes, func(_ any, err error) {
		t.Helper()
		require.ErrorContains(t, err, deniedTo(who, `"`))
	}
}

func awaitPDLog(t *testing.T, p *cluster.Process, pattern string) (lines []string) {
	t.Helper()
	require.NoError(t, cluster.Poll(guard(t), pattern, func() error {
		if lines = regexp.MustCompile(pattern).FindAllString(p.Read("pd.log"), -1); lines == nil {
			return errors.New("not logged")
		}
		return nil
	}))
	return lines
}
