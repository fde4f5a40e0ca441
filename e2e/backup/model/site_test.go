package model

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"

	"e2e/process/cluster"
)

// keyspace is a keyspace of API V2.  Under V1 there is one, without a name.
type keyspace struct {
	ID     uint32 `json:"id"`
	Name   string `json:"name"`
	Config struct {
		GC string `json:"gc_management_type,omitempty"`
	} `json:"config"`
}

const ownGC = "keyspace_level"

func (k keyspace) prefix(kind byte) string {
	if k.Name == "" {
		return ""
	}
	return string([]byte{kind, byte(k.ID >> 16), byte(k.ID >> 8), byte(k.ID)})
}

func (k keyspace) txn(key string) string { return k.prefix('x') + key }
func (k keyspace) raw(key string) string { return k.prefix('r') + key }

// ranges are those of its transactional keys, and of its raw keys if it can have any.
func (k keyspace) ranges() spans {
	if k.Name == "" {
		return spans{{"\x00", "\xff"}}
	}
	return spans{withPrefix(k.txn("")), withPrefix(k.raw(""))}
}

// site is a cluster and its model.
type site struct {
	*cluster.Cluster
	*client
	t *testing.T

	history   history
	keyspaces []keyspace
	fenced    spans // by a partial restore
	// readable are past timestamps that GC has not passed.  No commit has any of those in importable.
	readable, importable []uint64

	chain        chainState
	log          logState
	copies       *volumes
	masterKey    string
	restoredFrom string
}

// The servers are to cost little while they idle.
const (
	storeConfig = cluster.NoLoadSplit + `raftstore.pd-store-heartbeat-tick-interval = "1s"
resolved-ts.advance-ts-interval = "2s"
`
	pdConfig = `gc.client-wait-time = "0s"
schedule.patrol-region-interval = "200ms"
`
)

func servers(c *cluster.Cluster) []*cluster.Process { return slices.Concat(c.PDs, c.Stores) }

func (s *sequence) startSite(stores int) *site {
	options := cluster.Options{Bin: *bin, Dir: s.t.TempDir(), PDs: 1, Stores: stores,
		StoreConfig: fmt.Sprintf("backup.allowed-locations = [%q]\n", s.url) + storeConfig,
		PDConfig:    pdConfig}
	c := &site{t: s.t, keyspaces: []keyspace{{}}}
	if s.api == kvrpcpb.APIVersion_V2 {
		options.StoreConfig += "storage.enable-ttl = true\nstorage.api-version = 2\n"
		c.keyspaces[0].Name = "DEFAULT"
	}
	var err error
	c.Cluster, err = cluster.Start(c.guard(), options)
	s.t.Cleanup(c.discard)
	must(s.t, err)
	c.client, err = connect(s.t.Context(), c.Cluster, s.api)
	must(s.t, err)
	s.note("started cluster %s with API %v and %d stores", c.id(), s.api, stores)
	return c
}

func (c *site) discard() {
	c.log.discard()
	for _, p := range servers(c.Cluster) {
		if tail := p.Tail(); c.t.Failed() && tail != "" {
			c.t.Logf("%s: %s", p.Name, tail)
		}
	}
	c.Kill()
	if c.client != nil {
		c.close()
	}
	os.RemoveAll(c.Opts.Dir)
}

// guard bounds one wait.
func (c *site) guard() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), hangGuard)
	c.t.Cleanup(cancel)
	return ctx
}

func (c *site) id() string { return fmt.Sprint(c.header.ClusterId) }

func (c *site) now() uint64 {
	ts, err := c.timestamp()
	must(c.t, err)
	return ts
}

func (c *site) listKeyspaces() []keyspace {
	if c.api != kvrpcpb.APIVersion_V2 {
		return []keyspace{{}}
	}
	var list struct{ Keyspaces []keyspace }
	must(c.t, c.Admin("GET", "/pd/api/v2/keyspaces", "", &list))
	return list.Keyspaces
}

func (c *site) keyspaceNamed(name string) (keyspace, bool) {
	for _, k := range c.listKeyspaces() {
		if k.Name == name {
			return k, true
		}
	}
	return keyspace{}, false
}

func rangesOf(keyspaces []keyspace) (all spans) {
	for _, k := range keyspaces {
		all = append(all, k.ranges()...)
	}
	return all
}

func (c *site) read(ranges ...span) pairs {
	c.t.Helper()
	found, err := c.scan(c.now(), ranges...)
	must(c.t, err)
	return found
}

// checkSource compares all of the source with the model, and one keyspace as of an earlier time.
func (s *sequence) checkSource() {
	c := s.source
	now := c.now()
	must(s.t, exactly(c.history.read(now)).check(c.read(rangesOf(c.keyspaces)...)))
	c.readable = append(c.readable, now)
	c.importable = append(c.importable, c.now())

	ts, keys := pick(s, c.readable), pick(s, c.keyspaces).ranges()[0]
	found, err := c.scan(ts, keys)
	must(s.t, err)
	if err := exactly(c.history.read(ts).within(keys)).check(found); err != nil {
		s.t.Fatalf("a read at %d: %v", ts, err)
	}
}
