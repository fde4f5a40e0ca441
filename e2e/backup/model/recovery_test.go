package model

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"e2e/process/cluster"
)

// volumes describes the copies that were taken of all data folders while the cluster was stopped.
type volumes struct {
	ts        uint64
	history   history
	keyspaces []keyspace
	regions   string
}

func copyOf(p *cluster.Process) string { return p.DataDir() + ".copy" }

func (s *sequence) replaceFolder(folder, by string) {
	must(s.t, os.RemoveAll(folder))
	must(s.t, exec.Command("cp", "-a", by, folder).Run())
}

// regions lists all regions with their epochs.
func (c *site) regions() string {
	var reply struct{ Regions []struct{ ID, Epoch any } }
	must(c.t, c.Admin("GET", "/pd/api/v1/regions", "", &reply))
	return fmt.Sprint(reply.Regions)
}

// restart kills servers, and starts them again after a change.
func (s *sequence) restart(stopped []*cluster.Process, change func(*cluster.Process)) {
	c := s.source
	before := c.now()
	for _, p := range stopped {
		p.Kill()
	}
	for _, p := range stopped {
		change(p)
	}
	must(s.t, c.StartStopped(c.guard()))
	c.passTimestamp(before)
}

// Each restart puts PD's timestamps seconds ahead of the clock.  A real recovery lasts longer than that.
func (c *site) passTimestamp(before uint64) {
	must(c.t, c.retry("timestamps to catch up", func() error {
		if c.now() > before {
			return nil
		}
		return fmt.Errorf("reset-ts: %v", c.Admin("POST", "/pd/api/v1/admin/reset-ts", fmt.Sprintf(`{"tso": "%d"}`, before+1<<20), nil))
	}))
}

func (s *sequence) copyVolumes() bool {
	c := s.source
	if c.copies != nil && !s.oneIn(5) {
		return false
	}
	c.copies = &volumes{c.now(), c.history, c.keyspaces, c.regions()}
	s.restart(servers(c.Cluster), func(p *cluster.Process) { s.replaceFolder(copyOf(p), p.DataDir()) })
	return true
}

func (s *sequence) rollBack() bool {
	c := s.source
	if c.copies == nil {
		return false
	}
	s.putBack(servers(c.Cluster))
	c.keyspaces = c.copies.keyspaces
	// A writer begins a new history epoch when it notices, which would also end a chain begun since.
	if c.log.writer.running() {
		s.catchUp()
	}
	return true
}

// rollBackStores leaves PD as it is, so that only the data shows the rollback.
func (s *sequence) rollBackStores() bool {
	c := s.source
	// PD ignores a region whose epoch or term has gone back, and would not learn of a new leader.
	if c.copies == nil || len(c.Stores) > 1 || c.regions() != c.copies.regions {
		return false
	}
	undone := c.history.wipedAfter(c.copies.ts)
	s.stopFollowing()
	s.putBack(c.Stores)
	s.record(c, event{began: c.copies.ts, logged: undone})
	return true
}

func (s *sequence) putBack(stopped []*cluster.Process) {
	c := s.source
	s.note("to %d", c.copies.ts)
	s.restart(stopped, func(p *cluster.Process) { s.replaceFolder(p.DataDir(), copyOf(p)) })
	c.history, c.importable = c.copies.history, nil
	c.chain.mayEnd, c.chain.heldAt = "volumes were rolled back", 0
	c.log.fork()
}

// forcePD continues from a member that has missed everything since the volumes were copied.
func (s *sequence) forcePD() bool {
	c := s.source
	if c.copies == nil {
		return false
	}
	s.restart(c.PDs, func(p *cluster.Process) {
		s.replaceFolder(p.DataDir(), copyOf(p))
		must(s.t, os.RemoveAll(filepath.Join(p.DataDir(), "force-new-cluster.done")))
		p.AddFlags("--force-new-cluster")
	})
	c.PDs[0].DropFlags("--force-new-cluster")
	s.ctl(c, "gc", "barrier", "delete", "force-new-cluster", "--global").succeeds(nil)
	s.afterLossOfPD()
	return true
}

func (s *sequence) rebuildPD() bool {
	c, pd := s.source, s.source.PDs[0]
	before := c.now()
	pd.Kill()
	must(s.t, os.RemoveAll(pd.DataDir()))
	pd.AddFlags("--await-recovery")
	must(s.t, pd.Start())
	pd.DropFlags("--await-recovery")
	var stores []string
	for _, store := range c.Stores {
		stores = append(stores, store.Addrs[1])
	}
	s.ctl(c, "recover-pd", "--yes", "--stores", strings.Join(stores, ",")).succeeds(nil)
	must(s.t, c.WaitReady(c.guard()))
	c.passTimestamp(before)
	s.afterLossOfPD()
	return true
}

// afterLossOfPD creates the forgotten keyspaces again, as the runbook says, and makes PD give out new ids.
func (s *sequence) afterLossOfPD() {
	c := s.source
	for _, k := range c.keyspaces {
		if !slices.Contains(c.listKeyspaces(), k) {
			body, _ := json.Marshal(k)
			must(s.t, c.Admin("POST", "/pd/api/v2/keyspaces/id", string(body), nil))
		}
	}
	c.copies = nil
	c.log.fork()
	c.chain.mayEnd, c.chain.heldAt, c.chain.since = "PD was recovered", 0, c.now()
	s.split()
}

func (s *sequence) newKeyFile() string {
	path := filepath.Join(s.t.TempDir(), "key")
	must(s.t, cluster.NewKeyFile(path))
	return path
}

// rotateMasterKey turns encryption at rest on, or changes its key.
func (s *sequence) rotateMasterKey() bool {
	c, key := s.source, s.newKeyFile()
	config := cluster.Encryption(key)
	if c.masterKey != "" {
		config += fmt.Sprintf("security.encryption.previous-master-key = {type = \"file\", path = %q}\n", c.masterKey)
	}
	s.restart(servers(c.Cluster), func(p *cluster.Process) {
		old := p.Read("config.toml")
		others, _, _ := strings.Cut(old, "security.encryption")
		must(s.t, p.EditConfig(old, others+config))
	})
	c.masterKey, c.copies = key, nil
	return true
}
