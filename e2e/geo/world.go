package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/debugpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	pdPort, peerPort, storePort, statusPort = 2379, 2380, 20160, 20180

	storesPerZone = 2

	// Without balancing, a new term means an election that the network caused.
	pdConfig = `replication.location-labels = ["zone"]
[schedule]
leader-schedule-limit = 0
region-schedule-limit = 0
hot-region-schedule-limit = 0
merge-schedule-limit = 0
`
	storeConfig = cluster.NoLoadSplit + "storage.reserve-space = '0KiB'\n"
)

// world is one PD member and two stores in each zone.  Zone a is to have all leaders.
type world struct {
	*router
	dir     string
	servers map[site][]*cluster.Process
	stores  map[uint64]string // Addresses by id.
}

func pdAddrs() []string { return []string{zoneB.addr(pdPort), zoneC.addr(pdPort), zoneA.addr(pdPort)} }

// admin calls the PD member of a zone that is never lost.
func admin(method, path, body string, into any) error {
	return cluster.Call(method, zoneB.addr(pdPort), "/pd/api/v1/"+path, body, into)
}

func await(what string, f func() error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	check(cluster.Poll(ctx, what, f))
}

func startWorld(dir string) *world {
	w := &world{must(newRouter()), dir, map[site][]*cluster.Process{}, map[uint64]string{}}
	var members []string
	for _, zone := range zones {
		members = append(members, fmt.Sprintf("pd-%s=http://%s", zone, zone.addr(peerPort)))
	}
	for _, zone := range zones {
		name := "pd-" + zone.String()
		w.startServer(zone, name, "pd-server", pdConfig, "--name="+name, "--client-urls=http://"+zone.addr(pdPort),
			"--peer-urls=http://"+zone.addr(peerPort), "--initial-cluster="+strings.Join(members, ","))
		for i := range storesPerZone {
			w.startServer(zone, fmt.Sprintf("store-%s%d", zone, i+1), "tikv-server", storeConfig, "--labels=zone="+zone.String(),
				"--addr="+zone.addr(storePort+i), "--status-addr="+zone.addr(statusPort+i), "--pd="+strings.Join(pdAddrs(), ","))
		}
	}
	await("all stores", w.findStores)
	await("PD to accept the placement rules", setRules)
	await("the first region's placement", func() error { return w.checkPlacement(1) })
	splitRegions()
	await("the regions' placement", func() error { return w.checkPlacement(regionCount) })
	movePDLeaderHome()
	return w
}

func (w *world) startServer(zone site, name, program, config string, args ...string) {
	dir := filepath.Join(w.dir, name)
	check(os.WriteFile(dir+".toml", []byte(config), 0o644))
	command := w.enter(zone, filepath.Join(*bin, program), "--config="+dir+".toml", "--data-dir="+filepath.Join(dir, "data"))
	p := cluster.Command(name, dir, "nsenter", append(command, args...)...)
	check(p.Start())
	w.servers[zone] = append(w.servers[zone], p)
}

func (w *world) kill(zone site) {
	for _, p := range w.servers[zone] {
		if !p.Running() {
			check(fmt.Errorf("%s has exited: %s", p.Name, p.Tail()))
		}
		p.Kill()
	}
}

func (w *world) restart(zone site) {
	for _, p := range w.servers[zone] {
		check(p.Start())
	}
}

func (w *world) findStores() error {
	var reply struct {
		Stores []struct {
			Store struct {
				ID      uint64
				Address string
			}
		}
	}
	if err := admin("GET", "stores", "", &reply); err != nil {
		return err
	}
	for _, s := range reply.Stores {
		w.stores[s.Store.ID] = s.Store.Address
	}
	if len(w.stores) < len(zones)*storesPerZone {
		return fmt.Errorf("PD knows %v", w.stores)
	}
	return nil
}

func setRules() error {
	const rule = `{"group_id": "pd", "id": %q, "start_key": "", "end_key": "", "role": %q, "count": 1,
"label_constraints": [{"key": "zone", "op": "in", "values": [%q]}]}`
	return admin("POST", "config/rules", fmt.Sprintf("["+rule+","+rule+","+rule+"]",
		"default", "leader", zoneA, "zone-b", "voter", zoneB, "zone-c", "voter", zoneC), nil)
}

func listRegions() ([]cluster.Region, error) {
	var reply struct{ Regions []cluster.Region }
	err := admin("GET", "regions", "", &reply)
	return reply.Regions, err
}

// checkPlacement wants so many regions, each with an up-to-date voter in every zone and its leader in zone a.
func (w *world) checkPlacement(count int) error {
	regions, err := listRegions()
	if err != nil || len(regions) != count {
		return fmt.Errorf("%d regions of %d (%v)", len(regions), count, err)
	}
	host := func(p cluster.Peer) string { return strings.Split(w.stores[p.StoreID], ":")[0] }
	for _, region := range regions {
		voters := map[string]bool{}
		for _, peer := range region.Peers {
			if peer.RoleName == "Voter" {
				voters[host(peer)] = true
			}
		}
		if len(voters) != len(zones) || len(region.Peers) != len(zones) || len(region.PendingPeers) > 0 || host(region.Leader) != zoneA.ip() {
			return fmt.Errorf("region %+v on stores %v", region, w.stores)
		}
	}
	return nil
}

func movePDLeaderHome() {
	await("PD's leader in zone a", func() error {
		var leader struct{ Name string }
		if err := admin("GET", "leader", "", &leader); err != nil || leader.Name == "pd-a" {
			return err
		}
		return fmt.Errorf("%s leads (%v)", leader.Name, admin("POST", "leader/transfer/pd-a", "", nil))
	})
}

func invoke(address, method string, request, response any) {
	conn := must(grpc.NewClient("passthrough:///"+address, grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	check(conn.Invoke(ctx, method, request, response))
}

// terms returns the sum of the regions' Raft terms, and PD's term.
func (w *world) terms() (regions, pd uint64) {
	for _, region := range must(listRegions()) {
		var info debugpb.RegionInfoResponse
		invoke(w.stores[region.Leader.StoreID], "/debugpb.Debug/RegionInfo", &debugpb.RegionInfoRequest{RegionId: region.ID}, &info)
		term := info.GetRaftLocalState().GetHardState().GetTerm()
		if term == 0 {
			check(fmt.Errorf("the leader of region %d reports no term", region.ID))
		}
		regions += term
	}
	var status etcdserverpb.StatusResponse
	invoke(zoneB.addr(pdPort), "/etcdserverpb.Maintenance/Status", &etcdserverpb.StatusRequest{}, &status)
	return regions, status.RaftTerm
}

// startClient runs this program in a zone, in one of the roles of client.go.  It returns the client's
// reports, and a function that tells it to stop and decodes its last report.
func (w *world) startClient(zone site, role string) (reports *json.Decoder, finish func(result any)) {
	cmd := child("nsenter", w.enter(zone, must(os.Executable()), zone.String())...)
	cmd.Env = append(os.Environ(), roleVariable+"="+role)
	stdin, stdout := must(cmd.StdinPipe()), must(cmd.StdoutPipe())
	check(cmd.Start())
	reports = json.NewDecoder(stdout)
	return reports, func(result any) {
		check(stdin.Close())
		check(reports.Decode(result))
		check(cmd.Wait())
	}
}

// whileWriting runs f while a client in zone b writes.
func (w *world) whileWriting(role string, f func()) (result writeResult) {
	reports, finish := w.startClient(zoneB, role)
	check(reports.Decode(new(string)))
	f()
	finish(&result)
	return result
}
