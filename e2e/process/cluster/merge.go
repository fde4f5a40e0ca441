package cluster

import (
	"context"
	"fmt"
)

// MergesPrepared is the series that counts the regions that a store has frozen for a merge since its start.
const MergesPrepared = `tikv_raftstore_admin_cmd_total{type="prepare_merge",status="success"}`

// OrderMerge asks PD to merge the region that holds one key into the region that holds the other.
func (c *Cluster) OrderMerge(sourceKey, targetKey string) error {
	source, err := c.RegionAt(sourceKey)
	if err != nil {
		return err
	}
	target, err := c.RegionAt(targetKey)
	if err != nil {
		return err
	}
	return c.Admin("POST", "/pd/api/v1/operators",
		fmt.Sprintf(`{"name":"merge-region","source_region_id":%d,"target_region_id":%d}`, source.ID, target.ID), nil)
}

// Merge repeats OrderMerge until PD has both keys in one region.
func (c *Cluster) Merge(ctx context.Context, sourceKey, targetKey string) error {
	return Poll(ctx, "a merge", func() error {
		source, err := c.RegionAt(sourceKey)
		if err != nil {
			return err
		}
		target, err := c.RegionAt(targetKey)
		if err != nil || source.ID == target.ID {
			return err
		}
		return fmt.Errorf("regions %d and %d are apart (last order: %v)", source.ID, target.ID, c.OrderMerge(sourceKey, targetKey))
	})
}
