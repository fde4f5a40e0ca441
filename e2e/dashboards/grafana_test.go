//lint:file-ignore SA1019 Provisioning from files and config maps takes the classic dashboard schema.

package dashboards

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"e2e/process/prometheus"

	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	datasource "github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/stretchr/testify/require"
)

func init() { plugins.RegisterDefaultPlugins() }

// parseDashboard reads JSON into Grafana's own types, and refuses unknown fields and invalid values.
func parseDashboard(text string) (dashboard.Dashboard, error) {
	var d dashboard.Dashboard
	var raw struct {
		Panels []struct {
			FieldConfig json.RawMessage
			Targets     []json.RawMessage
		}
	}
	errs := []error{json.Unmarshal([]byte(text), &raw), json.Unmarshal([]byte(text), &d),
		new(dashboard.Dashboard).UnmarshalJSONStrict([]byte(text))}
	for _, panel := range raw.Panels { // The SDK is lenient with these parts of a panel.
		for _, target := range panel.Targets {
			errs = append(errs, new(datasource.Dataquery).UnmarshalJSONStrict(target))
		}
		if panel.FieldConfig != nil {
			errs = append(errs, new(dashboard.FieldConfigSource).UnmarshalJSONStrict(panel.FieldConfig))
		}
	}
	// The SDK also returns an empty list of faults as an error.
	if err := errors.Join(errs...); err != nil && strings.TrimSpace(err.Error()) != "" {
		return d, err
	}
	return d, d.Validate()
}

// interpolate fills in a query's variables as Grafana does when the cluster is chosen.
func interpolate(query, clusterName string) string {
	return strings.NewReplacer("$cluster", clusterName, "$instance", ".*", "$__rate_interval", "10s").Replace(query)
}

// tile is a stat panel.
type tile struct {
	query  string
	config dashboard.FieldConfig
}

// overviewTiles returns the tiles by title.  It checks what tile.color assumes of them.
func overviewTiles(t *testing.T) map[string]tile {
	d, err := parseDashboard(read(t, glob(t, "grafana/overview.json")))
	require.NoError(t, err)
	for _, variable := range d.Templating.List {
		if variable.Name == "cluster" {
			require.False(t, *variable.Multi || *variable.IncludeAll, "panels would add up several clusters")
		}
	}
	tiles := map[string]tile{}
	for _, entry := range d.Panels {
		if panel := entry.Panel; panel != nil && panel.Type == "stat" {
			require.Len(t, panel.Targets, 1)
			target := panel.Targets[0].(*datasource.Dataquery)
			require.True(t, *target.Instant && !*target.Range, "%s would keep old values", *panel.Title)
			tiles[*panel.Title] = tile{target.Expr, panel.FieldConfig.Defaults}
		}
	}
	return tiles
}

// color is what Grafana paints for the result of the tile's query.
func (tile tile) color(result []prometheus.Sample) string {
	steps := tile.config.Thresholds.Steps
	color := steps[0].Color
	if len(result) == 0 {
		for _, mapping := range tile.config.Mappings {
			if m := mapping.SpecialValueMap; m != nil && m.Options.Match == dashboard.SpecialValueMatchNullAndNan {
				return *m.Options.Result.Color
			}
		}
		return color
	}
	for _, step := range steps[1:] {
		if result[0].Value >= *step.Value {
			color = step.Color
		}
	}
	return color
}
