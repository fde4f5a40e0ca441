package released

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"e2e/process/cluster"

	pd "github.com/tikv/pd/client"
)

// GCStatusPath is where PD shows the lifetimes, safe points and barriers of all keyspaces.
const GCStatusPath = "/pd/api/v1/gc/status"

// CenturyLifetime is a GC lifetime, as PD prints it, under which no safe point advances.
const CenturyLifetime = "876000h0m0s"

// CreateGCKeyspace creates a keyspace with its own safe points, lifetime and barrier.  It returns the
// keyspace's id and the part of the answer at GCStatusPath that shows these records.
func CreateGCKeyspace(ctx context.Context, c *cluster.Cluster, client pd.Client, name string) (uint32, json.RawMessage, error) {
	barrier, err := cluster.Timestamp(ctx, client)
	if err != nil {
		return 0, nil, err
	}
	txnSafePoint, gcSafePoint := barrier-1, barrier-2

	var keyspace struct{ ID uint32 }
	if err := c.Admin("POST", "/pd/api/v2/keyspaces",
		fmt.Sprintf(`{"name":%q,"config":{"gc_management_type":"keyspace_level"}}`, name), &keyspace); err != nil {
		return 0, nil, err
	}
	collector := client.GetGCInternalController(keyspace.ID)
	_, txnErr := collector.AdvanceTxnSafePoint(ctx, txnSafePoint)
	_, gcErr := collector.AdvanceGCSafePoint(ctx, gcSafePoint)
	const lifetime = "900000h0m0s" // Differs from CenturyLifetime, so it cannot be inherited.
	err = errors.Join(txnErr, gcErr,
		c.Admin("POST", "/pd/api/v1/gc/lifetime", fmt.Sprintf(`{"keyspace":%q,"lifetime":%q}`, name, lifetime), nil),
		c.Admin("POST", "/pd/api/v1/gc/barriers", fmt.Sprintf(`{"keyspace":%q,"id":"export/1","at":"%d"}`, name, barrier), nil))
	return keyspace.ID, fmt.Appendf(nil, `{"scopes":[{"keyspace":%q,"keyspace_id":%d,"lifetime":%q,"txn_safe_point":%d,
		"gc_safe_point":%d,"barriers":[{"id":"export/1","ts":%d}]}]}`, name, keyspace.ID, lifetime, txnSafePoint, gcSafePoint, barrier), err
}
