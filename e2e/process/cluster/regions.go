package cluster

import (
	"context"
	"errors"
	"fmt"
)

// Regions asks PD for all regions.
func (c *Cluster) Regions() ([]Region, error) {
	var reply struct{ Regions []Region }
	_, err := c.get("/pd/api/v1/regions", &reply)
	return reply.Regions, err
}

// StoreID asks PD for the id of a store.
func (c *Cluster) StoreID(p *Process) (uint64, error) {
	stores, err := c.StoreStates()
	if err != nil {
		return 0, err
	}
	store, known := stores[p.Addrs[0]]
	if !known {
		return 0, fmt.Errorf("PD does not know %s", p.Name)
	}
	return store.ID, nil
}

// WaitReplicated waits until every region has a leader and exactly one up-to-date voter on each of
// the given stores.
func (c *Cluster) WaitReplicated(ctx context.Context, on []*Process) error {
	return Poll(ctx, "all regions to be replicated", func() error {
		wanted := map[uint64]bool{}
		for _, p := range on {
			id, err := c.StoreID(p)
			if err != nil {
				return err
			}
			wanted[id] = true
		}
		regions, err := c.Regions()
		if err != nil {
			return err
		}
		if len(regions) == 0 {
			return errors.New("PD knows no region")
		}
		for _, region := range regions {
			done := len(region.Peers) == len(on) && region.Leader.StoreID != 0 && len(region.PendingPeers) == 0
			for _, peer := range region.Peers {
				done = done && wanted[peer.StoreID] && peer.RoleName == "Voter"
			}
			if !done {
				return fmt.Errorf("region %+v", region)
			}
		}
		return nil
	})
}

// LeadAll moves the leaders of all regions to one store, so that reads show its copy of the data.
// They stay there if PD has schedule.leader-schedule-limit = 0.
func (c *Cluster) LeadAll(ctx context.Context, to *Process) error {
	return Poll(ctx, "all leaders on "+to.Name, func() error {
		store, err := c.StoreID(to)
		if err != nil {
			return err
		}
		regions, err := c.Regions()
		for _, region := range regions {
			if region.Leader.StoreID != store {
				refusal := c.operate(fmt.Sprintf(`{"name":"transfer-leader","region_id":%d,"to_store_id":%d}`, region.ID, store))
				err = fmt.Errorf("store %d leads region %d (%v)", region.Leader.StoreID, region.ID, refusal)
			}
		}
		return err
	})
}
