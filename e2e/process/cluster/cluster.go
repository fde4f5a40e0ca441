// Package cluster runs real pd-server and tikv-server processes on free loopback ports, in a
// folder of their own, and lets tests kill, stop and restart them.
//
// A server dies with the process that started it, so an aborted test leaves nothing behind.
package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"e2e/process/network"
	"e2e/process/ports"
)

// NoLoadSplit is store configuration for those who keep sending to a region that they looked up once.
const NoLoadSplit = "split.qps-threshold = 0\nsplit.byte-threshold = 0\n"

// SteadyLeaders is store configuration for tests that inject no faults and expect no election.  It
// sets TiKV's election timeout of ten seconds, because a loaded machine can stall a store for one.
const SteadyLeaders = "raftstore.raft-election-timeout-ticks = 100\n"

// Options describe the cluster to start.
type Options struct {
	Bin    string // folder of pd-server and tikv-server
	Dir    string // data and logs; created
	PDs    int
	Stores int
	// StoreConfig and PDConfig are TOML texts for every store and member; "" for none.
	StoreConfig, PDConfig string
	// NoKeyspaceSplit: PD is of a release that does not split regions at the bounds of keyspaces.
	NoKeyspaceSplit bool
	// TLS on every port and connection; nil: plain text.
	TLS *TLS
	// Faults preloads libtikv_fault.so into every server, for Process.Fault.
	Faults bool
	// Network stands before the ports that servers reach one another by; nil: they connect directly.
	Network *network.Network
	// Prepare, if not nil, sees every server before it starts for the first time.
	Prepare func(*Process)
	// NextAddr, if not nil, chooses addresses instead of FreeAddr.
	NextAddr func() (string, error)
	// Upstream: the stores may be the original ones, which need not serve /ready.
	Upstream bool
}

// Cluster is a running set of servers.
type Cluster struct {
	Opts   Options
	PDs    []*Process
	Stores []*Process
}

// Start launches the servers and waits until every store is Up and the first region has a leader
// on as many replicas as there are stores (at most three).
func Start(ctx context.Context, o Options) (*Cluster, error) {
	c := &Cluster{Opts: o}
	if err := c.startPDs(ctx); err != nil {
		return c, err
	}
	for i := range o.Stores {
		if _, err := c.AddStore(i + 1); err != nil {
			return c, err
		}
	}
	return c, c.WaitReady(ctx)
}

func (c *Cluster) scheme() string {
	if c.Opts.TLS != nil {
		return "https://"
	}
	return "http://"
}

func (c *Cluster) startPDs(ctx context.Context) error {
	var initial []string
	scheme := c.scheme()
	for i := range c.Opts.PDs {
		p := &Process{Name: fmt.Sprintf("pd-%d", i+1), bin: filepath.Join(c.Opts.Bin, "pd-server"),
			dir: filepath.Join(c.Opts.Dir, fmt.Sprintf("pd-%d", i+1))}
		if err := c.reserve(p, 2); err != nil {
			return err
		}
		c.prepare(p)
		initial = append(initial, p.Name+"="+scheme+p.Addrs[1])
		c.PDs = append(c.PDs, p)
	}
	for _, p := range c.PDs {
		p.args = []string{"--name=" + p.Name, "--data-dir=" + filepath.Join(p.dir, "data"),
			"--client-urls=" + scheme + p.listens[0], "--advertise-client-urls=" + scheme + p.Addrs[0],
			"--peer-urls=" + scheme + p.listens[1], "--advertise-peer-urls=" + scheme + p.Addrs[1],
			"--initial-cluster=" + strings.Join(initial, ","),
			"--log-file=" + filepath.Join(p.dir, "pd.log")}
		if tls := c.Opts.TLS; tls != nil {
			p.args = append(p.args, "--cacert="+tls.CA, "--cert="+tls.Cert, "--key="+tls.Key)
		}
		if err := p.configure(c.Opts.PDConfig); err != nil {
			return err
		}
		if err := p.Start(); err != nil {
			return err
		}
	}
	return Poll(ctx, "a PD leader", func() error {
		_, err := c.get("/pd/api/v1/leader", nil)
		return err
	})
}

func (c *Cluster) prepare(p *Process) {
	if c.Opts.Faults {
		p.Preload()
	}
	if c.Opts.Prepare != nil {
		c.Opts.Prepare(p)
	}
}

// withShards gives a store several Raft and apply threads, as on a large machine, if the variable E2E_SHARDS
// has their number and the test has not chosen one.
func withShards(config string) string {
	n := os.Getenv("E2E_SHARDS")
	if n == "" || strings.Contains(config, "-pool-size") {
		return config
	}
	const table, keys = "[raftstore]\n", "%[1]sstore-pool-size = %[2]s\n%[1]sapply-pool-size = %[2]s\n"
	if strings.Contains(config, table) {
		return strings.Replace(config, table, table+fmt.Sprintf(keys, "", n), 1)
	}
	return fmt.Sprintf(keys, "raftstore.", n) + config
}

// AddStore launches store number n (from 1).
func (c *Cluster) AddStore(n int) (*Process, error) {
	p := &Process{Name: fmt.Sprintf("store-%d", n), bin: filepath.Join(c.Opts.Bin, "tikv-server"),
		dir: filepath.Join(c.Opts.Dir, fmt.Sprintf("store-%d", n))}
	if err := c.reserve(p, 1); err != nil {
		return nil, err
	}
	c.prepare(p)
	status, err := c.nextAddr()
	if err != nil {
		return nil, err
	}
	p.Addrs, p.listens = append(p.Addrs, status), append(p.listens, status)
	p.args = []string{"--addr=" + p.listens[0], "--advertise-addr=" + p.Addrs[0],
		"--status-addr=" + p.Addrs[1], "--advertise-status-addr=" + p.Addrs[1],
		"--data-dir=" + filepath.Join(p.dir, "data"), "--pd=" + c.PDAddrs(),
		"--log-file=" + filepath.Join(p.dir, "tikv.log")}
	config := withShards(c.Opts.StoreConfig)
	if tls := c.Opts.TLS; tls != nil {
		config += fmt.Sprintf("\n[security]\nca-path = %q\ncert-path = %q\nkey-path = %q\n", tls.CA, tls.Cert, tls.Key)
		if tls.AllowedCN != "" {
			config += fmt.Sprintf("cert-allowed-cn = [%q]\n", tls.AllowedCN)
		}
		if tls.MemberCN != "" {
			config += fmt.Sprintf("member-cn = [%q]\n", tls.MemberCN)
		}
	}
	if err := p.configure(config); err != nil {
		return nil, err
	}
	c.Stores = append(c.Stores, p)
	return p, p.Start()
}

// PDAddrs are the members' client addresses, comma separated.
func (c *Cluster) PDAddrs() string {
	var addrs []string
	for _, p := range c.PDs {
		addrs = append(addrs, p.Addrs[0])
	}
	return strings.Join(addrs, ",")
}

// WaitReady waits until every store is Up, serves by its own word, and the first region is fully
// replicated.  With member-cn it also waits for every PD member, which refuses clients until it is ready.
func (c *Cluster) WaitReady(ctx context.Context) error {
	if len(c.Stores) == 0 {
		return nil
	}
	replicas := min(len(c.Stores), 3)
	return Poll(ctx, "all stores up and the first region replicated", func() error {
		stores, err := c.StoreStates()
		if err != nil {
			return err
		}
		for _, p := range c.Stores {
			if !p.Running() || p.paused.Load() {
				continue
			}
			if state := stores[p.Addrs[0]].State; state != "Up" {
				return fmt.Errorf("%s is %q", p.Name, state)
			}
			// PD takes a store that was away for a moment for Up all the time.
			if _, err := c.Fetch(p.Addrs[1], "/ready"); err != nil && !c.Opts.Upstream {
				return fmt.Errorf("%s is not ready: %w", p.Name, err)
			}
		}
		for _, p := range c.PDs {
			if c.Opts.TLS == nil || c.Opts.TLS.MemberCN == "" || !p.Running() || p.paused.Load() {
				continue
			}
			if err := call(c.Opts.TLS, "GET", p.Direct(), "/pd/api/v2/readyz", "", nil); err != nil {
				return fmt.Errorf("%s is not ready: %w", p.Name, err)
			}
		}
		// With API V2, PD first splits the region at the bounds of the default keyspace.
		if strings.Contains(c.Opts.StoreConfig, "api-version = 2") && !c.Opts.NoKeyspaceSplit {
			if last, err := c.RegionAt("z"); err != nil || last.StartKey == "" {
				return fmt.Errorf("the default keyspace has no regions of its own (%v)", err)
			}
		}
		return c.replicated(replicas)
	})
}

func (c *Cluster) replicated(replicas int) error {
	region, err := c.RegionAt("x")
	if err != nil {
		return err
	}
	voters := 0
	for _, p := range region.Peers {
		if p.RoleName == "Voter" {
			voters++
		}
	}
	if voters < replicas || region.Leader.StoreID == 0 || len(region.PendingPeers) > 0 {
		return fmt.Errorf("%d voters of %d, leader on store %d, %d pending", voters, replicas,
			region.Leader.StoreID, len(region.PendingPeers))
	}
	return nil
}

// StoreState is what PD says of one store.
type StoreState struct {
	ID      uint64
	State   string
	Leaders int
	Regions int
}

// StoreStates asks PD for all stores, by address.
func (c *Cluster) StoreStates() (map[string]StoreState, error) {
	var reply struct {
		Stores []struct {
			Store struct {
				ID        uint64
				Address   string
				StateName string `json:"state_name"`
			}
			Status struct {
				LeaderCount int `json:"leader_count"`
				RegionCount int `json:"region_count"`
			}
		}
	}
	if _, err := c.get("/pd/api/v1/stores", &reply); err != nil {
		return nil, err
	}
	out := map[string]StoreState{}
	for _, s := range reply.Stores {
		out[s.Store.Address] = StoreState{s.Store.ID, s.Store.StateName, s.Status.LeaderCount, s.Status.RegionCount}
	}
	return out, nil
}

// get asks the first member that answers.
func (c *Cluster) get(path string, into any) (string, error) {
	var last error = errors.New("no PD member runs")
	for _, p := range c.PDs {
		if !p.Running() || p.paused.Load() {
			continue
		}
		body, err := c.Fetch(p.listens[0], path)
		if err != nil {
			last = err
			continue
		}
		if into == nil {
			return body, nil
		}
		return body, json.Unmarshal([]byte(body), into)
	}
	return "", last
}

// Fetch asks one HTTP port; any answer but 200 is an error.
func (c *Cluster) Fetch(address, path string) (string, error) {
	client := http.Client{Timeout: 5 * time.Second}
	if c.Opts.TLS != nil {
		client.Transport = c.Opts.TLS.Transport()
	}
	reply, err := client.Get(c.scheme() + address + path)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err == nil && reply.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", path, reply.Status, body)
	}
	return string(body), err
}

// Region is what PD says of one region.
type Region struct {
	ID       uint64
	StartKey string `json:"start_key"` // In upper case hex.
	EndKey   string `json:"end_key"`
	SizeMiB  int64  `json:"approximate_size"`
	Keys     int64  `json:"approximate_keys"`

	Leader       Peer
	Peers        []Peer
	PendingPeers []Peer `json:"pending_peers"`
}

// Peer is one replica of a region.
type Peer struct {
	StoreID  uint64 `json:"store_id"`
	RoleName string `json:"role_name"`
}

// RegionAt asks PD for the region that holds key.
func (c *Cluster) RegionAt(key string) (found Region, err error) {
	_, err = c.get("/pd/api/v1/region/key/"+url.PathEscape(key), &found)
	return found, err
}

// Split asks PD to split the region that holds key there, and waits until it knows the two parts. A refused
// order is repeated: PD learns of a split before the heartbeat that ends its operator, and takes no other until
// then. An accepted one is repeated only after PD has dropped it, as it does when the region's replicas change:
// a copy that came after the split could never finish.
func (c *Cluster) Split(ctx context.Context, key string) error {
	var ordered uint64 // The region whose operator PD has accepted.
	return Poll(ctx, "the split at "+key, func() error {
		// Before the region is read, so that an operator that has succeeded is not taken for a dropped one.
		if ordered != 0 && c.splitEnded(ordered) {
			ordered = 0
		}
		now, err := c.RegionAt(key)
		if err != nil || now.StartKey == fmt.Sprintf("%X", key) {
			return err
		}
		if ordered == 0 {
			if err := c.operate(fmt.Sprintf(`{"name":"split-region","region_id":%d,"policy":"usekey","keys":["%x"]}`, now.ID, key)); err != nil {
				return err
			}
			ordered = now.ID
		}
		return fmt.Errorf("its region starts at %q", now.StartKey)
	})
}

// splitEnded reports whether PD is known to run no manual split of the region.
func (c *Cluster) splitEnded(region uint64) bool {
	type operator struct {
		Region uint64 `json:"region_id"`
		Desc   string `json:"desc"`
	}
	var running []operator
	_, err := c.get("/pd/api/v1/operators?kind=admin&object=1", &running)
	return err == nil && !slices.Contains(running, operator{region, "admin-split-region"})
}

// TransferLeader makes the store lead the region that holds key, and waits until PD knows it.
func (c *Cluster) TransferLeader(ctx context.Context, key string, to *Process) error {
	return Poll(ctx, "the leader of "+key+" on "+to.Name, func() error {
		stores, err := c.StoreStates()
		if err != nil {
			return err
		}
		region, err := c.RegionAt(key)
		if err != nil {
			return err
		}
		if store := stores[to.Addrs[0]].ID; region.Leader.StoreID != store {
			err := c.operate(fmt.Sprintf(`{"name":"transfer-leader","region_id":%d,"to_store_id":%d}`, region.ID, store))
			return fmt.Errorf("store %d leads (%v)", region.Leader.StoreID, err)
		}
		return nil
	})
}

// operate hands PD an operator.
func (c *Cluster) operate(body string) error {
	return c.Admin("POST", "/pd/api/v1/operators", body, nil)
}

// Stop ends all servers (SIGTERM, stores first) and returns what went wrong.
func (c *Cluster) Stop() error {
	var errs []error
	for _, p := range append(append([]*Process{}, c.Stores...), c.PDs...) {
		errs = append(errs, p.Stop(HangGuard))
	}
	return errors.Join(errs...)
}

// StartStopped starts every server that does not run, and waits until the cluster is ready.
func (c *Cluster) StartStopped(ctx context.Context) error {
	for _, p := range append(append([]*Process{}, c.PDs...), c.Stores...) {
		if !p.Running() {
			if err := p.Start(); err != nil {
				return err
			}
		}
	}
	return c.WaitReady(ctx)
}

// Kill ends all servers at once without warning.
func (c *Cluster) Kill() {
	for _, p := range append(append([]*Process{}, c.Stores...), c.PDs...) {
		p.Kill()
	}
}

// Poll repeats f until it succeeds or ctx ends.
func Poll(ctx context.Context, what string, f func() error) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		err := f()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w (%v)", what, ctx.Err(), err)
		case <-tick.C:
		}
	}
}

// reserve finds n ports for p, and puts proxies before them when there is a network.
func (c *Cluster) reserve(p *Process, n int) error {
	for range n {
		listen, err := c.nextAddr()
		if err != nil {
			return err
		}
		front := listen
		if c.Opts.Network != nil {
			if front, err = c.nextAddr(); err != nil {
				return err
			}
			if err := c.Opts.Network.Expose(p.Name, front, listen); err != nil {
				return err
			}
			c.Opts.Network.Name(p.Name, p.Pid)
		}
		p.listens, p.Addrs = append(p.listens, listen), append(p.Addrs, front)
	}
	return os.MkdirAll(p.dir, 0o755)
}

// FreeAddr reserves a loopback port until this process ends.
func FreeAddr() (string, error) { return ports.Addr() }

func (c *Cluster) nextAddr() (string, error) {
	if c.Opts.NextAddr != nil {
		return c.Opts.NextAddr()
	}
	return FreeAddr()
}

func writeFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}
