package testbed

import (
	"fmt"
	"strings"
)

// ControlIP is the address of the API server and of this program, in clusters of every IP family.
const ControlIP = "10.90.0.1"

// IPFamily says which addresses nodes, pods and services get.
type IPFamily string

// The IP families of a cluster.
const (
	IPv4      IPFamily = "ipv4"
	IPv6      IPFamily = "ipv6" // Only the nodes' own programs still reach the API server at ControlIP.
	DualStack IPFamily = "dual" // IPv4 is the primary family.
)

// addresses are those of one IP family, all inside this program's own network.  Formats take a number.
type addresses struct {
	control, prefix           string // This program on the bridge, and the length of the bridge's prefix.
	nodeFormat                string
	pods, nodePodsFormat      string
	services, api, dns        string
	balancers, balancerFormat string
	anywhere                  string
}

var (
	addressesV4 = addresses{
		control: ControlIP, prefix: "/24", nodeFormat: "10.90.0.%d", pods: "10.244.0.0/16", nodePodsFormat: "10.244.%d.0/24",
		services: "10.96.0.0/16", api: "10.96.0.1", dns: "10.96.0.10",
		balancers: "10.91.0.0/24", balancerFormat: "10.91.0.%d", anywhere: "0.0.0.0/0",
	}
	addressesV6 = addresses{
		control: "fd00:90::1", prefix: "/64", nodeFormat: "fd00:90::%d", pods: "fd00:244::/32", nodePodsFormat: "fd00:244:%d::/64",
		services: "fd00:96::/112", api: "fd00:96::1", dns: "fd00:96::10",
		balancers: "fd00:91::/64", balancerFormat: "fd00:91::%d", anywhere: "::/0",
	}
)

// families are those that Kubernetes uses, the primary one first.
func (c *Cluster) families() []addresses {
	return map[IPFamily][]addresses{
		IPv4: {addressesV4}, IPv6: {addressesV6}, DualStack: {addressesV4, addressesV6},
	}[c.Opts.IPFamily]
}

// wiredFamilies are those that the bridge carries.
func (c *Cluster) wiredFamilies() []addresses {
	if c.Opts.IPFamily == IPv4 {
		return []addresses{addressesV4}
	}
	return []addresses{addressesV4, addressesV6}
}

func (c *Cluster) primary() addresses { return c.families()[0] }

// perFamily lists one address for each family, as Kubernetes' flags take them.
func (c *Cluster) perFamily(pick func(addresses) string) string {
	var all []string
	for _, family := range c.families() {
		all = append(all, pick(family))
	}
	return strings.Join(all, ",")
}

func (a addresses) node(number int) string     { return fmt.Sprintf(a.nodeFormat, 10+number) }
func (a addresses) nodePods(number int) string { return fmt.Sprintf(a.nodePodsFormat, number) }

// The rest is for the templates in config/.

// DNS is the address of CoreDNS's service.
func (c *Cluster) DNS() string { return c.primary().dns }

// PodDNS is the name server of pods.
func (c *Cluster) PodDNS() string {
	if c.Opts.ExternalDomain != "" {
		return c.primary().control
	}
	return c.DNS()
}

// AllPods is the range of all pods, for each family.
func (c *Cluster) AllPods() string {
	return c.perFamily(func(a addresses) string { return a.pods })
}

// IPs is the node's address, for each family.
func (n *Node) IPs() string {
	return n.Cluster.perFamily(func(a addresses) string { return a.node(n.number) })
}

// PodRanges has the range of the node's pods and their default route, for each family.
func (n *Node) PodRanges() (ranges []struct{ Subnet, Route string }) {
	for _, family := range n.Cluster.families() {
		ranges = append(ranges, struct{ Subnet, Route string }{family.nodePods(n.number), family.anywhere})
	}
	return ranges
}
