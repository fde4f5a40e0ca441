package dashboards

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
)

var commandBlock = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$")

// TestRunbooks types the commands of every runbook on a loaded cluster: each works, and each look
// shows something.  Those for Kubernetes (`console`) are left out.
func TestRunbooks(t *testing.T) {
	c, err := cluster.Start(timeout(t, time.Minute), cluster.Options{
		Bin: *bin, Dir: t.TempDir(), PDs: 3, Stores: 4,
		// A store that is told to go keeps its replicas, and so stays until the test takes that back.
		PDConfig: "schedule.enable-replace-offline-replica = false\nschedule.region-schedule-limit = 0\nschedule.hot-region-schedule-limit = 0\n",
	})
	if c != nil {
		t.Cleanup(c.Kill)
	}
	if err != nil {
		t.Fatal(err)
	}
	addTenant(t, c)
	defer load(t, c)()
	states, err := c.StoreStates()
	if err != nil {
		t.Fatal(err)
	}
	programs, err := filepath.Abs(*bin)
	if err != nil {
		t.Fatal(err)
	}
	region, err := c.RegionAt("k")
	if err != nil {
		t.Fatal(err)
	}
	// PD would remove an empty store at once.
	holder := region.Peers[0].StoreID
	store := c.Stores[slices.IndexFunc(c.Stores, func(p *cluster.Process) bool { return states[p.Addrs[0]].ID == holder })]
	id := fmt.Sprint(holder)
	env := append(os.Environ(), "PATH="+programs+":"+os.Getenv("PATH"),
		"PD="+c.PDs[0].Addrs[0], "STORE="+store.Addrs[1], "ID="+id, "TENANT="+tenantName)
	for _, page := range glob(t, "../docs/runbooks/*.md") {
		t.Run(strings.TrimSuffix(filepath.Base(page), ".md"), func(t *testing.T) {
			look, do, _ := strings.Cut(read(t, []string{page}), "\n## Do\n")
			for _, block := range commandBlock.FindAllStringSubmatch(look, -1) {
				if out := typed(t, env, block[1]); out == "" {
					t.Errorf("nothing to see by\n%s", block[1])
				}
			}
			for _, block := range commandBlock.FindAllStringSubmatch(do, -1) {
				typed(t, env, block[1])
			}
			if err := c.Admin("POST", "/pd/api/v1/store/"+id+"/state?state=Up", "", nil); err != nil {
				t.Errorf("cannot keep the store: %v", err)
			}
		})
	}
}

// typed returns what the commands print; they must not fail.
func typed(t *testing.T, env []string, commands string) string {
	command := exec.Command("bash", "-euo", "pipefail", "-c", commands)
	command.Env = env
	out, err := command.CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s of\n%s", err, out, commands)
	}
	return string(out)
}
