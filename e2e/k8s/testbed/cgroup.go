package testbed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const cgroups = "/sys/fs/cgroup"

// What runc and the kubelet use, each a hierarchy of its own.
var controllers = []string{"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "blkio", "pids", "systemd"}

// ownCgroup is a path for this program's cluster below the control group that the program runs in, so
// that what limits, weighs or stops the one does so to the other.
func ownCgroup() (string, error) {
	if hasCgroupV2() { // A group that has processes cannot pass controllers on.
		return fmt.Sprintf("/k8s-%d", os.Getpid()), nil
	}
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	parent := "/"
	for _, line := range strings.Split(string(text), "\n") {
		parts := strings.SplitN(line, ":", 3)
		if len(parts) == 3 && (parts[1] == "cpu" || parts[1] == "freezer") && len(parts[2]) > len(parent) {
			parent = parts[2]
		}
	}
	return filepath.Join(parent, fmt.Sprintf("k8s-%d", os.Getpid())), nil
}

// makeCgroups makes the group in every hierarchy.
func makeCgroups(path string) error {
	if hasCgroupV2() {
		return makeCgroupV2(path)
	}
	for _, controller := range controllers {
		if err := os.MkdirAll(filepath.Join(cgroups, controller, path), 0o755); err != nil {
			return err
		}
	}
	// A new cpuset is empty and would hold no process: each level takes what the one above has.
	above, parts := filepath.Join(cgroups, "cpuset"), strings.Split(strings.Trim(path, "/"), "/")
	for _, part := range parts {
		group := filepath.Join(above, part)
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
			all, err := os.ReadFile(filepath.Join(above, file))
			if err != nil {
				return err
			}
			if have, _ := os.ReadFile(filepath.Join(group, file)); strings.TrimSpace(string(have)) != "" {
				continue
			}
			if err := os.WriteFile(filepath.Join(group, file), all, 0o644); err != nil {
				return err
			}
		}
		above = group
	}
	return nil
}

// removeCgroups removes the group and all below it, once their last processes are gone.
func removeCgroups(path string) error {
	if path == "" {
		return nil
	}
	tops := []string{cgroups + path}
	if !hasCgroupV2() { // All: runc also makes groups where there is no controller.
		tops, _ = filepath.Glob(cgroups + "/*" + path)
	}
	for _, top := range tops {
		var err error
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			if err = removeGroup(top); err == nil {
				break
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func removeGroup(top string) error {
	var groups []string
	err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			groups = append(groups, path)
		}
		return nil // Groups come and go while their processes end.
	})
	for i := len(groups) - 1; i >= 0 && err == nil; i-- {
		if err = os.Remove(groups[i]); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	return err
}
