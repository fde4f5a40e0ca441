package ansible

import (
	"fmt"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// TestRemovedSettings: what leaves the inventory is reset, and what a person has set through the API stays.
func TestRemovedSettings(t *testing.T) {
	requireNamespaces(t)
	t.Parallel()
	h := boot(t, 6)
	c := newSingleHost(t, h)
	post := func(route, body string) {
		require.NoError(t, cluster.Call("POST", h.address+":2379", "/pd/api/v1/"+route, body, nil))
	}
	c.vars["tikv_labels"] = mapping{"zone": "a", "rack": "r1", "disk": "ssd", "row": "1"}
	c.vars["tikv_pd_config"] = mapping{
		"schedule": mapping{"leader-schedule-limit": 7, "merge-schedule-limit": 7, "max-store-down-time": "90m",
			"low-space-ratio": 0.9, "enable-one-way-merge": true, "disable-make-up-replica": true},
		"replication": mapping{"location-labels": []string{"zone", "rack"}, "isolation-level": "zone"},
		"pd-server":   mapping{"key-type": "raw"},
		"gc":          mapping{"lifetime": "24h"},
	}
	c.succeeds(deploy)
	id, _ := h.onlyStore()
	post("config", `{"schedule.merge-schedule-limit": 9, "schedule.replica-schedule-limit": 9}`)
	post(fmt.Sprintf("store/%d/label", id), `{"row": "2", "owner": "me"}`)

	// The first run is interrupted when the servers' files no longer have the settings.
	c.vars["tikv_labels"], c.vars["tikv_pd_config"] = mapping{"zone": "a"}, mapping{}
	const lastPlay = "PLAY [Apply the cluster-wide settings]"
	out, _ := c.run(upgrade, func(line string) bool { return strings.HasPrefix(line, lastPlay) })
	require.Contains(t, out, lastPlay)
	c.succeeds(upgrade)

	var got, want mapping
	h.pd("config", &got)
	h.pd("config/default", &want)
	set(want, "schedule", "merge-schedule-limit", 9.0)
	set(want, "schedule", "replica-schedule-limit", 9.0)
	set(want, "gc", "lifetime", "0s")
	for _, section := range []string{"schedule", "replication", "pd-server", "gc"} {
		require.Equal(t, want[section], got[section])
	}
	_, labels := h.onlyStore()
	require.ElementsMatch(t, []label{{"zone", "a"}, {"row", "2"}, {"owner", "me"}}, labels)

	// From now on, even the old values are not the playbooks'.
	post("config", `{"schedule.leader-schedule-limit": 7}`)
	post(fmt.Sprintf("store/%d/label", id), `{"rack": "r1"}`)
	c.changesNothing(upgrade)
}

type label struct{ Key, Value string }

func (h *host) onlyStore() (id uint64, labels []label) {
	var list struct {
		Stores []struct {
			Store struct {
				ID     uint64
				Labels []label
			}
		}
	}
	h.pd("stores", &list)
	require.Len(h.t, list.Stores, 1)
	return list.Stores[0].Store.ID, list.Stores[0].Store.Labels
}
