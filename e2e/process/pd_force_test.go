package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"e2e/process/cluster"
)

// awaitOneCluster waits until every given member lists exactly these members and the same leader.
func awaitOneCluster(t *testing.T, pds ...*cluster.Process) {
	t.Helper()
	await(t, "one cluster of "+names(pds), func() bool {
		leaders := map[string]bool{}
		for _, p := range pds {
			var m members
			if cluster.Call("GET", p.Direct(), "/pd/api/v1/members", "", &m) != nil ||
				len(m.Members) != len(pds) || m.Leader.Name == "" {
				return false
			}
			for _, member := range m.Members {
				if len(member.ClientURLs) == 0 {
					return false
				}
			}
			leaders[m.Leader.Name] = true
		}
		return len(leaders) == 1
	})
}

func restartTogether(t *testing.T, pds ...*cluster.Process) {
	t.Helper()
	for _, p := range pds {
		p.Kill()
	}
	for _, p := range pds {
		succeed(t, p.Start())
	}
}

// TestPDForceLeftSet keeps the flag on the survivor and on the members that join it.
func TestPDForceLeftSet(t *testing.T) {
	c := start(t, 3, 0)
	awaitOneCluster(t, c.PDs...)
	c.Kill()
	survivor, lost := c.PDs[0], c.PDs[1]
	survivor.AddFlags("--force-new-cluster")
	for range 2 {
		restartTogether(t, survivor)
		awaitOneCluster(t, survivor)
	}

	// A lost member that comes back with the flag finds that the cluster went on without it.
	lost.AddFlags("--force-new-cluster")
	succeed(t, lost.Start())
	await(t, "the lost member to exit", func() bool { return !lost.Running() })
	wants(t, lost.Read("pd.log"), "continues the cluster without this one")

	all := []*cluster.Process{survivor}
	for _, name := range []string{"pd-4", "pd-5"} {
		p, err := c.NewPD(name, "--join=http://"+survivor.Addrs[0], "--force-new-cluster")
		succeed(t, err)
		succeed(t, p.Start())
		all = append(all, p)
		awaitOneCluster(t, all...)
	}
	// No peer answers, so only the marker tells this from a disaster.
	c.Kill()
	for _, p := range all {
		succeed(t, p.Start())
		await(t, "the warning", func() bool { return strings.Contains(p.Read("pd.log"), "already set") })
	}
	awaitOneCluster(t, all...)

	// A second disaster: one start without the flag arms it again.
	c.Kill()
	survivor.DropFlags("--force-new-cluster")
	succeed(t, survivor.Start())
	await(t, "the survivor", func() bool { return cluster.Call("GET", survivor.Direct(), "/version", "", nil) == nil })
	survivor.AddFlags("--force-new-cluster")
	restartTogether(t, survivor)
	awaitOneCluster(t, survivor)
}

// TestPDForceOnAHealthyCluster adds the flag to members that have a quorum.
func TestPDForceOnAHealthyCluster(t *testing.T) {
	c := start(t, 3, 0)
	awaitOneCluster(t, c.PDs...)
	for _, group := range [][]*cluster.Process{c.PDs[:1], c.PDs[1:]} {
		for _, p := range group {
			p.AddFlags("--force-new-cluster")
		}
		restartTogether(t, group...)
		awaitOneCluster(t, c.PDs...)
		for _, p := range group {
			wants(t, p.Read("pd.log"), "which is a quorum")
		}
	}
}

// TestPDForceBesideMembersThatRefuse starts a member with the flag and with certificates that keep
// it from asking the others, who are running.
func TestPDForceBesideMembersThatRefuse(t *testing.T) {
	own, err := cluster.NewTLS(t.TempDir(), "pd")
	succeed(t, err)
	foreign, err := cluster.NewTLS(t.TempDir(), "pd")
	succeed(t, err)
	c := startWith(t, cluster.Options{PDs: 3, TLS: own,
		PDConfig: "[security]\ncert-allowed-cn = ['app']\nmember-cn = ['pd']\n"})
	signed := func(name string) tlsCaller {
		cert, key, err := own.Sign(name)
		succeed(t, err)
		return tlsCaller{own.CA, cert, key}
	}
	p := c.PDs[0]
	p.AddFlags("--force-new-cluster")
	restartWith := func(who tlsCaller) {
		p.Kill()
		for _, name := range []string{"pd.log", "data/force-new-cluster.done"} {
			succeed(t, os.RemoveAll(filepath.Join(p.Dir(), name)))
		}
		for flag, path := range map[string]string{"--cacert=": who.ca, "--cert=": who.cert, "--key=": who.key} {
			p.DropFlags(flag)
			p.AddFlags(flag + path)
		}
		succeed(t, p.Start())
		await(t, "the decision", func() bool { return strings.Contains(p.Read("pd.log"), "remove the setting") })
	}
	for _, who := range []tlsCaller{signed("app"), signed("stranger"),
		{own.CA, foreign.Cert, foreign.Key}, {foreign.CA, own.Cert, own.Key}} {
		restartWith(who)
		wants(t, p.Read("pd.log"), "IGNORED", "is running but cannot be asked")
	}
	c.Kill()
	restartWith(tlsCaller{own.CA, own.Cert, own.Key})
	wants(t, p.Read("pd.log"), "the only one of its cluster")
}
