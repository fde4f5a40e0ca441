package testbed

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// ownNamespaces makes sure that nothing of the machine is touched, and lets names resolve by the
// cluster's name service, or by the one outside it.
func (c *Cluster) ownNamespaces(context.Context) error {
	for _, kind := range []string{"net", "mnt"} {
		own, _ := os.Readlink("/proc/self/ns/" + kind)
		// Who has started this program; unreadable when that one has ended.
		starter, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/%s", os.Getppid(), kind))
		if err == nil && own == starter {
			return errors.New("run this program as root by `unshare --net --mount`")
		}
	}
	resolv, err := filepath.EvalSymlinks("/etc/resolv.conf") // Maybe below /run.
	if err != nil {
		return err
	}
	if err := c.mount("tmpfs", "/run", "tmpfs", 0); err != nil {
		return err
	}
	text := fmt.Sprintf("nameserver %s\nsearch default.svc.%s svc.%[2]s %[2]s\noptions ndots:5\n", c.DNS(), c.Opts.Domain)
	if c.Opts.ExternalDomain != "" {
		text = "nameserver " + outsideDNS + "\n"
	}
	if strings.HasPrefix(resolv, "/run/") {
		return writeFile(resolv, text)
	}
	own := filepath.Join(c.Opts.Dir, "resolv.conf")
	if err := writeFile(own, text); err != nil {
		return err
	}
	return c.mount(own, resolv, "", syscall.MS_BIND)
}

func (c *Cluster) mount(source, target, kind string, flags uintptr) error {
	err := syscall.Mount(source, target, kind, flags, "")
	if err == nil {
		c.mounted = append(c.mounted, target)
	}
	return err
}

// leaveNamespaces makes room for the program's next cluster.
func (c *Cluster) leaveNamespaces() error {
	var errs []error
	for _, n := range c.Nodes {
		// The kernel frees a deleted namespace some time later, and only then its links.
		if _, err := net.InterfaceByName(n.cable()); err == nil {
			errs = append(errs, ip("link del "+n.cable()))
		}
		errs = append(errs, ip("netns del "+n.Name))
	}
	if _, err := net.InterfaceByName("br0"); err == nil {
		errs = append(errs, ip("link del br0"))
	}
	for _, target := range slices.Backward(c.mounted) {
		errs = append(errs, syscall.Unmount(target, syscall.MNT_DETACH))
	}
	return errors.Join(errs...)
}

func writeFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

// network is a bridge with the control plane on it; nodes are plugged in one by one.
func (c *Cluster) network(context.Context) error {
	settings := map[string]string{"ipv4/ip_forward": "1"}
	if c.Opts.IPFamily != IPv4 {
		settings["ipv6/conf/all/forwarding"] = "1"
		settings["ipv6/conf/default/accept_dad"] = "0" // New addresses work at once.
	}
	for name, value := range settings {
		if err := os.WriteFile("/proc/sys/net/"+name, []byte(value), 0o644); err != nil {
			return err
		}
	}
	commands := []string{"link set lo up", "link add br0 type bridge", "link set br0 up"}
	for _, family := range c.wiredFamilies() {
		commands = append(commands, "addr add "+family.control+family.prefix+" dev br0")
	}
	return ip(commands...)
}

// plug gives a node its network namespace, its cable and the ways to the others' pods.
func (c *Cluster) plug(n *Node) error {
	own := "-n " + n.Name + " "
	commands := []string{"netns add " + n.Name,
		"link add " + n.cable() + " type veth peer name eth0 netns " + n.Name,
		"link set " + n.cable() + " master br0 up", own + "link set lo up", own + "link set eth0 up"}
	for _, family := range c.wiredFamilies() {
		address := family.node(n.number)
		add := own + "addr add " + address + family.prefix + " dev eth0"
		if family == addressesV6 {
			add += " nodad"
		}
		commands = append(commands, add, own+"route add default via "+family.control,
			"route add "+family.nodePods(n.number)+" via "+address)
		if n.number == 1 { // Its kube-proxy serves the control plane, and the tests.
			commands = append(commands, "route add "+family.services+" via "+address,
				"route add "+family.balancers+" via "+address)
		}
	}
	return ip(commands...)
}

// cable is the name of the bridge's end of it.
func (n *Node) cable() string { return "to-" + n.Name }

// ip carries out commands of ip(8).
func ip(commands ...string) error {
	for _, command := range commands {
		if out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", command, err, out)
		}
	}
	return nil
}
