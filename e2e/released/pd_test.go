package released

import (
	"strings"

	"e2e/process/cluster"

	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/pkg/caller"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func (s *sample) checkPD() {
	s.await("/pd/api/v1/stores", []byte(`{}`)) // The cluster has been loaded.
	s.NotEmpty(s.PD.Answers)
	for path, want := range s.PD.Answers {
		s.NoError(CheckAnswer(s.c, path, want))
	}
	regions, err := s.c.Regions()
	s.NoError(err)
	s.Greater(len(regions), 1, "regions in PD's own storage")
	s.checkCounters()

	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{s.c.PDAddrs()}, Logger: zap.NewNop()})
	s.NoError(err)
	defer etcd.Close()
	s.checkEtcdHistory(etcd)
	s.checkLease(etcd)
}

func (s *sample) checkCounters() {
	client, err := pd.NewClientWithContext(s.ctx, caller.TestComponent, []string{s.c.PDAddrs()}, pd.SecurityOption{})
	s.NoError(err)
	defer client.Close()
	now, err := cluster.Timestamp(s.ctx, client)
	s.NoError(err)
	s.Greater(now, s.PD.LastTimestamp)
	id, err := AllocID(s.ctx, s.c.PDAddrs(), client.GetClusterID(s.ctx))
	s.NoError(err)
	s.Greater(id, s.PD.LastID)
	external, err := client.GetExternalTimestamp(s.ctx)
	s.NoError(err)
	s.Equal(s.PD.ExternalTimestamp, external)
}

func (s *sample) checkEtcdHistory(etcd *clientv3.Client) {
	s.NotEmpty(s.PD.Etcd)
	for revision, want := range s.PD.Etcd {
		reply, err := etcd.Get(s.ctx, EtcdPrefix, clientv3.WithPrefix(), clientv3.WithRev(revision))
		s.NoError(err)
		s.Equal(want, reply.Kvs, "etcd keys at revision %d", revision)
	}
	_, err := etcd.Get(s.ctx, EtcdPrefix, clientv3.WithRev(s.PD.CompactedRevision-1))
	s.ErrorIs(err, rpctypes.ErrCompacted)
}

// checkLease revokes the lease, which must take exactly its keys with it.
func (s *sample) checkLease(etcd *clientv3.Client) {
	lease, err := etcd.TimeToLive(s.ctx, clientv3.LeaseID(s.PD.Lease))
	s.NoError(err)
	s.Equal(s.PD.LeaseTTL, lease.GrantedTTL)
	_, err = etcd.Revoke(s.ctx, lease.ID)
	s.NoError(err)

	var want, got []string
	for _, pair := range s.PD.Etcd[0] {
		if pair.Lease == 0 {
			want = append(want, strings.TrimPrefix(string(pair.Key), EtcdPrefix))
		}
	}
	reply, err := etcd.Get(s.ctx, EtcdPrefix, clientv3.WithPrefix())
	s.NoError(err)
	for _, pair := range reply.Kvs {
		got = append(got, strings.TrimPrefix(string(pair.Key), EtcdPrefix))
	}
	s.Equal(want, got)
	s.Less(len(got), len(s.PD.Etcd[0]))
}
