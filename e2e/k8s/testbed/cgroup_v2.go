package testbed

import (
	"os"
	"path/filepath"
	"strings"
)

// daemonGroup is where a node's own processes run, beside its pods.
const daemonGroup = "daemons"

func hasCgroupV2() bool {
	_, err := os.Stat(cgroups + "/cgroup.controllers")
	return err == nil
}

// makeCgroupV2 makes a node's group, with all controllers passed down from the root.
func makeCgroupV2(path string) error {
	group := cgroups
	for _, child := range strings.Split(strings.Trim(path, "/")+"/"+daemonGroup, "/") {
		available, err := os.ReadFile(group + "/cgroup.controllers")
		if err != nil {
			return err
		}
		enable := "+" + strings.Join(strings.Fields(string(available)), " +")
		if err := os.WriteFile(group+"/cgroup.subtree_control", []byte(enable), 0o644); err != nil {
			return err
		}
		group = filepath.Join(group, child)
		if err := os.MkdirAll(group, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// DaemonCgroup is the folder of the group that the node's first process joins.
func (n *Node) DaemonCgroup() string {
	if hasCgroupV2() {
		return filepath.Join(cgroups, n.Cgroup, daemonGroup)
	}
	return filepath.Join(cgroups, "freezer", n.Cgroup)
}
