package k8s

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	lua "github.com/yuin/gopher-lua"
	"gopkg.in/yaml.v3"
)

// argoStates are edits of a ready cluster, one after another, with what Argo CD is to show for each.
var argoStates = []struct{ name, spec, health string }{
	{"ready", `{}`, "Healthy"},
	{"refused", `{"claims": {"labels": {"tikv.org/group": "x"}}}`, "Degraded"},
	{"paused", `{"claims": null, "paused": true}`, "Suspended"},
	{"stopped", `{"paused": false, "stopped": true}`, "Suspended"},
	{"starting", `{"stopped": false}`, "Progressing"},
}

func toLua(state *lua.LState, value any) lua.LValue {
	table := state.NewTable()
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			table.RawSetString(name, toLua(state, member))
		}
	case []any:
		for _, item := range v {
			table.Append(toLua(state, item))
		}
	case string:
		return lua.LString(v)
	case float64:
		return lua.LNumber(v)
	case bool:
		return lua.LBool(v)
	default:
		return lua.LNil
	}
	return table
}

// argoHealth runs the check as Argo CD does: without the string library.
func argoHealth(t *testing.T, object map[string]any) string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/argocd-health.yaml")
	require.NoError(t, err)
	var patch struct{ Data map[string]string }
	require.NoError(t, yaml.Unmarshal(text, &patch))
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	lua.OpenBase(state)
	state.SetGlobal("obj", toLua(state, object))
	require.NoError(t, state.DoString(patch.Data["resource.customizations.health.tikv.org_TikvCluster"]))
	return state.GetField(state.Get(-1), "status").String()
}

func argoRecord(name string) string { return filepath.Join("testdata", "argocd", name+".json") }

func TestChartsArgoHealth(t *testing.T) {
	for _, state := range argoStates {
		text, err := os.ReadFile(argoRecord(state.name))
		require.NoError(t, err)
		var object map[string]any
		require.NoError(t, json.Unmarshal(text, &object))
		require.Equal(t, state.health, argoHealth(t, object), state.name)

		object["metadata"] = map[string]any{"generation": 1000.0}
		require.Equal(t, "Progressing", argoHealth(t, object), "%s, just edited", state.name)
		delete(object, "status")
		require.Equal(t, "Progressing", argoHealth(t, object), "%s, just created", state.name)
	}
}

// checkArgoHealth takes the cluster through argoStates.  With -update, it records the objects.
func (k *kubernetes) checkArgoHealth() {
	for _, state := range argoStates {
		k.sh(fmt.Sprintf(`kubectl patch tikvcluster/basic --type=merge -p '{"spec": %s}'`, state.spec))
		var object map[string]any
		k.until("Argo CD to show "+state.health, func() error {
			object = nil
			if err := k.Get(tikvPath+"tikvclusters/basic", &object); err != nil {
				return err
			}
			status := object["status"].(map[string]any)
			generation := object["metadata"].(map[string]any)["generation"]
			if health := argoHealth(k.T, object); health != state.health || status["observedGeneration"] != generation {
				return fmt.Errorf("%s: %v", health, status["conditions"])
			}
			object["metadata"] = map[string]any{"generation": generation}
			delete(status, "rollout")
			return nil
		})
		if *update {
			text, err := json.Marshal(object)
			k.check(err)
			k.check(os.WriteFile(argoRecord(state.name), append(text, '\n'), 0o644))
		}
	}
	k.stores(3)
}
