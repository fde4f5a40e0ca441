package main

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/util/codec"
)

// Moves change the cluster without harm to it, in between and together with faults.

// transfer moves the leader of a group's region to a store by chance.
func (r *run) transfer() error {
	stores, err := r.cluster.StoreStates()
	if err != nil {
		return err
	}
	to := stores[r.cluster.Stores[r.random.Intn(len(r.cluster.Stores))].Addrs[0]].ID
	region, err := r.cluster.RegionAt(r.border(r.orListKey(groupKey(r.random.Intn(groups)))))
	if err != nil {
		return err
	}
	if region.Leader.StoreID == to {
		return nil
	}
	return r.cluster.Admin("POST", "/pd/api/v1/operators",
		fmt.Sprintf(`{"name":"transfer-leader","region_id":%d,"to_store_id":%d}`, region.ID, to), nil)
}

// split cuts the range of a group off, or in two: at its border or at an inner key.
func (r *run) split() error {
	group := r.random.Intn(groups)
	key := groupKey(group)
	if r.random.Intn(2) == 0 {
		key = innerKey(group, r.random.Intn(innerKeys))
	}
	key = r.border(r.orListKey(key))
	region, err := r.cluster.RegionAt(key)
	if err != nil || region.StartKey == strings.ToUpper(fmt.Sprintf("%x", key)) || r.splits >= maxSplits {
		return err
	}
	r.splits++
	return r.cluster.Admin("POST", "/pd/api/v1/operators",
		fmt.Sprintf(`{"name":"split-region","region_id":%d,"policy":"usekey","keys":["%x"]}`, region.ID, key), nil)
}

// merge joins a region and the next one, in either direction. It makes up for an earlier split.
func (r *run) merge() error {
	key := r.border(r.orListKey(groupKey(r.random.Intn(groups))))
	region, err := r.cluster.RegionAt(key)
	if err != nil || region.EndKey == "" || r.splits == 0 {
		return err
	}
	next, err := hex.DecodeString(region.EndKey)
	if err != nil {
		return err
	}
	r.splits--
	if r.random.Intn(2) == 0 {
		return r.cluster.OrderMerge(string(next), key)
	}
	return r.cluster.OrderMerge(key, string(next))
}

// orListKey sends a third of the moves to the regions of list-append, if that runs.
func (r *run) orListKey(key string) string {
	if r.transactional && r.random.Intn(3) == 0 {
		return listSlotKey(r.random.Intn(keySets * slotsPerSet))
	}
	return key
}

// border is a key as regions spell it: memcomparable for transactions.
func (r *run) border(key string) string {
	if r.transactional {
		return string(codec.EncodeBytes(nil, []byte(key)))
	}
	return key
}

// maxSplits bounds the regions of a run of hours.
const maxSplits = 60

// resign makes the leader of PD's members give up.
func (r *run) resign() error { return r.cluster.Admin("POST", "/pd/api/v1/leader/resign", "", nil) }

// replace adds a store and takes another away, with everything on it.
func (r *run) replace(number int) error {
	if _, err := r.cluster.AddStore(number); err != nil {
		return err
	}
	gone := r.cluster.Stores[r.random.Intn(len(r.cluster.Stores)-1)]
	if r.extras.spares(gone) {
		gone = r.cluster.Stores[1]
	}
	states, err := r.cluster.StoreStates()
	if err != nil {
		return err
	}
	if err := r.cluster.Admin("DELETE", fmt.Sprintf("/pd/api/v1/store/%d", states[gone.Addrs[0]].ID), "", nil); err != nil {
		return err
	}
	begin := time.Now()
	for time.Since(begin) < 3*time.Minute {
		if states, err = r.cluster.StoreStates(); err == nil {
			state, known := states[gone.Addrs[0]]
			if !known || state.State == "Tombstone" {
				r.cluster.Stores = others(r.cluster.Stores, gone)
				if err := gone.Stop(30 * time.Second); !gone.Removed() {
					return err
				}
				return nil // It learned of its removal first.
			}
		}
		time.Sleep(500 * time.Millisecond)
	}
	return fmt.Errorf("%s was not emptied within 3 minutes", gone.Name)
}

// leaders says which process leads: the busiest store, the leading PD member; nil when nobody knows.
func (r *run) leaders() (store, pd *cluster.Process) {
	if states, err := r.cluster.StoreStates(); err == nil {
		most := 0
		for _, p := range r.cluster.Stores {
			if n := states[p.Addrs[0]].Leaders; n > most {
				store, most = p, n
			}
		}
	}
	return store, r.leadingPD()
}

func (r *run) leadingPD() *cluster.Process {
	var leader struct{ Name string }
	if err := r.cluster.Admin("GET", "/pd/api/v1/leader", "", &leader); err == nil {
		for _, p := range r.cluster.PDs {
			if p.Name == leader.Name {
				return p
			}
		}
	}
	return nil
}

// awaitHealth waits until every server runs and every region has all its replicas.
func (r *run) awaitHealth(limit time.Duration) error {
	end := time.Now().Add(limit)
	for {
		err := r.health()
		if err == nil {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("not healthy %s after the fault: %w", limit, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func (r *run) health() error {
	for _, p := range r.all() {
		if !p.Running() {
			return fmt.Errorf("%s does not run: %v", p.Name, p.Exit())
		}
	}
	states, err := r.cluster.StoreStates()
	if err != nil {
		return err
	}
	for _, p := range r.cluster.Stores {
		if state := states[p.Addrs[0]]; state.State != "Up" {
			return fmt.Errorf("PD takes %s for %q", p.Name, state.State)
		}
	}
	for _, what := range []string{"down-peer", "pending-peer", "miss-peer"} {
		var found struct{ Count int }
		if err := r.cluster.Admin("GET", "/pd/api/v1/regions/check/"+what, "", &found); err != nil {
			return err
		}
		if found.Count > 0 {
			return fmt.Errorf("%d regions with %s", found.Count, what)
		}
	}
	for _, p := range r.cluster.PDs {
		if err := r.cluster.CallAt("GET", p.Direct(), "/pd/api/v1/leader", "", nil); err != nil {
			return err
		}
	}
	if group, since := r.record.silence(); since > time.Second {
		region, _ := r.cluster.RegionAt(r.border(groupKey(group)))
		return fmt.Errorf("no write to group %d (region %d, PD takes store %d for its leader) for %s", group, region.ID,
			region.Leader.StoreID, since.Round(time.Millisecond))
	}
	return nil
}
