package k8s

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
)

// policyEvent is a watch event of an admission policy or of its binding.
type policyEvent struct {
	Type   string
	Object struct {
		Kind     string
		Metadata struct {
			Name            string
			ResourceVersion uint64 `json:",string"`
		}
	}
}

// keepsCRDsGuarded expects a bound policy for the CRDs at every moment of the command, because the API server may load
// its policies at any of them.
func (k *kubernetes) keepsCRDsGuarded(command string) {
	k.Helper()
	const policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
	const bindings = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"
	var list struct {
		Metadata struct{ ResourceVersion string }
	}
	require.NoError(k, k.Get(policies, &list))
	k.sh("kubectl get validatingadmissionpolicy,validatingadmissionpolicybinding tikv-crds")
	k.sh(command)

	var events []policyEvent
	for _, path := range []string{policies, bindings} {
		history := k.sh(fmt.Sprintf("kubectl get --raw '%s?watch=1&timeoutSeconds=1&resourceVersion=%s'", path, list.Metadata.ResourceVersion))
		for decoder := json.NewDecoder(strings.NewReader(history)); decoder.More(); {
			var event policyEvent
			require.NoError(k, decoder.Decode(&event))
			events = append(events, event)
		}
	}
	slices.SortFunc(events, func(a, b policyEvent) int {
		return cmp.Compare(a.Object.Metadata.ResourceVersion, b.Object.Metadata.ResourceVersion)
	})

	const complete = 2 // A policy and its binding.
	parts := map[string]int{"tikv-crds": complete, "tikv-crds-interim": 0}
	deleted := 0
	for _, event := range events {
		name := event.Object.Metadata.Name
		if _, guards := parts[name]; !guards {
			continue
		}
		switch event.Type {
		case "ADDED":
			parts[name]++
		case "DELETED":
			parts[name]--
			deleted++
		}
		require.True(k, parts["tikv-crds"] == complete || parts["tikv-crds-interim"] == complete,
			"nothing guards the CRDs after %s %s %s", event.Type, event.Object.Kind, name)
	}
	require.NotZero(k, deleted, "the policy was not replaced")
	require.Equal(k, map[string]int{"tikv-crds": complete, "tikv-crds-interim": 0}, parts)
}
