package k8s

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
)

// TestZones loses the zone that spec.placement wants the leaders in.  Each node is a zone.
func TestZones(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute)
	k.installOperator()
	k.sh(threeMembers)
	node := k.nodeWithoutDNS()
	load := startLoad(t, pdAddress, 30*time.Second)
	k.sh(edit(fmt.Sprintf(`{"placement": {"zones": ["zone-1", "zone-2", "zone-3"], "leaderZone": %q}}`, node.Zone())))
	const everywhere = "Voter zone-1, Voter zone-2, Voter zone-3"
	k.awaitLayout("load", everywhere, node.Zone())
	k.awaitPlacementMet("True", "")

	t.Logf("%s is lost", node.Zone())
	k.check(node.PowerOff())
	load.progress(t)
	k.awaitPlacementMet("False", "rule")
	load.progress(t)
	k.check(node.PowerOn())
	k.ready(3)
	k.stores(3)
	k.awaitPlacementMet("True", "")
	k.awaitLayout("load", everywhere, node.Zone())

	t.Log("a rolling restart takes the leaders out of their zone and back")
	k.restart()
	k.awaitLayout("load", everywhere, node.Zone())

	t.Log("a key range with a learner")
	// The keys from "x" on, in the encoding of transactional keys.
	start := hex.EncodeToString([]byte("x\x00\x00\x00\x00\x00\x00\x00\xf8"))
	k.sh(edit(fmt.Sprintf(`{"placement": {"ranges": [{"name": "tail", "startKey": %q, "replicas": 1,
	  "zones": ["zone-1"], "learners": [{"zone": "zone-2"}]}]}}`, start)))
	k.awaitLayout("y", "Learner zone-2, Voter zone-1", "zone-1")
	k.awaitPlacementMet("True", "")
	k.stores(3)

	k.sh(edit(`{"placement": {"learners": [{"zone": "nowhere"}]}}`))
	k.awaitPlacementMet("False", "1 more store in zone nowhere")
	k.sh(edit(`{"placement": null}`))
	k.awaitPlacementMet("Unknown", "")
	k.awaitLayout("y", everywhere, "")
	load.stop(t)
}

// awaitPlacementMet takes a missing condition for "Unknown".
func (k *kubernetes) awaitPlacementMet(want, why string) {
	k.Helper()
	k.until("PlacementMet to be "+want, func() error {
		var basic item
		err := k.Get(tikvPath+"tikvclusters/basic", &basic)
		if status, message := basic.condition("PlacementMet"); err == nil && (status != want || !strings.Contains(message, why)) {
			err = fmt.Errorf("%s: %s", status, message)
		}
		return err
	})
}

// awaitLayout waits until the key's region has these replicas, and its leader in that zone ("": any).
func (k *kubernetes) awaitLayout(key, replicas, leaderZone string) {
	k.Helper()
	k.until(fmt.Sprintf("key %s on %s", key, replicas), func() error {
		var region cluster.Region
		if err := cluster.Call("GET", pdAddress, "/pd/api/v1/region/key/"+key, "", &region); err != nil {
			return err
		}
		var peers []string
		for _, peer := range region.Peers {
			peers = append(peers, peer.RoleName+" "+zoneOfStore(peer.StoreID))
		}
		slices.Sort(peers)
		leader := zoneOfStore(region.Leader.StoreID)
		if strings.Join(peers, ", ") != replicas || (leaderZone != "" && leader != leaderZone) {
			return fmt.Errorf("%v, led in %s", peers, leader)
		}
		return nil
	})
}

func zoneOfStore(id uint64) string {
	var reply struct {
		Store struct{ Labels []struct{ Key, Value string } }
	}
	err := cluster.Call("GET", pdAddress, fmt.Sprint("/pd/api/v1/store/", id), "", &reply)
	for _, label := range reply.Store.Labels {
		if label.Key == "zone" {
			return label.Value
		}
	}
	return fmt.Sprintf("an unknown zone (%v)", err)
}
