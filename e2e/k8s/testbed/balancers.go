package testbed

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
)

type service struct {
	Metadata metadata
	Spec     struct {
		Type       string
		IPFamilies []string
	}
	Status struct {
		LoadBalancer struct{ Ingress []struct{ IP string } }
	}
}

// provideLoadBalancers plays a cloud's load balancers and external-dns.  The addresses are routed to the
// first node, whose kube-proxy forwards them and enforces loadBalancerSourceRanges.
func (c *Cluster) provideLoadBalancers(context.Context) error {
	if c.Opts.ExternalDomain == "" {
		return nil
	}
	names := &zone{domain: c.Opts.ExternalDomain}
	numbers := map[string]int{} // By uid, so that a service that is made again gets another address.
	control(c, "/api/v1/services", func(s service, deleted bool) error {
		key := s.Metadata.Namespace + "/" + s.Metadata.Name
		if deleted || s.Spec.Type != "LoadBalancer" {
			names.publish(key, nil, nil)
			return nil
		}
		if numbers[s.Metadata.UID] == 0 {
			numbers[s.Metadata.UID] = len(numbers) + 1
		}
		ips, err := c.assignBalancer(s, numbers[s.Metadata.UID])
		if err == nil {
			names.publish(key, strings.Split(s.Metadata.Annotations["external-dns.alpha.kubernetes.io/hostname"], ","), ips)
		}
		return err
	})
	return c.serveZone(names)
}

// assignBalancer gives the service the address with this number in each of its IP families.
func (c *Cluster) assignBalancer(s service, number int) ([]netip.Addr, error) {
	var ips []netip.Addr
	var ingress []fields
	for _, family := range s.Spec.IPFamilies {
		format := map[string]string{"IPv4": addressesV4.balancerFormat, "IPv6": addressesV6.balancerFormat}[family]
		ip, err := netip.ParseAddr(fmt.Sprintf(format, number))
		if err != nil {
			return nil, err
		}
		ips, ingress = append(ips, ip), append(ingress, fields{"ip": ip})
	}
	if len(s.Status.LoadBalancer.Ingress) == len(ingress) {
		return ips, nil
	}
	return ips, c.call("PATCH", "/api/v1/namespaces/"+s.Metadata.Namespace+"/services/"+s.Metadata.Name+"/status",
		fields{"status": fields{"loadBalancer": fields{"ingress": ingress}}}, nil)
}
