package testbed

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// outsideDNS is the name server of a client outside the cluster, on this program's own loopback device.
const outsideDNS = "127.0.0.1"

// zone holds the host names of load balancers.
type zone struct {
	domain string

	mu       sync.Mutex
	services map[string]records // Guarded by mu.
}

type records struct {
	names []string
	ips   []netip.Addr
}

// publish replaces a service's records.
func (z *zone) publish(service string, names []string, ips []netip.Addr) {
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.services == nil {
		z.services = map[string]records{}
	}
	z.services[service] = records{names, ips}
}

func (z *zone) lookup(name string) (ips []netip.Addr) {
	z.mu.Lock()
	defer z.mu.Unlock()
	for _, service := range z.services {
		if slices.Contains(service.names, name) {
			ips = append(ips, service.ips...)
		}
	}
	return ips
}

// answer responds to a DNS query.  Names outside the zone go to upstream, or do not exist if that is empty.
func (z *zone) answer(query []byte, upstream string) ([]byte, error) {
	var parser dnsmessage.Parser
	header, err := parser.Start(query)
	if err != nil {
		return nil, err
	}
	question, err := parser.Question()
	if err != nil {
		return nil, err
	}
	name := strings.TrimSuffix(strings.ToLower(question.Name.String()), ".")
	var ips []netip.Addr
	if strings.HasSuffix(name, "."+z.domain) {
		ips = z.lookup(name)
	} else if upstream != "" {
		return forward(query, upstream)
	}
	reply := dnsmessage.Message{Questions: []dnsmessage.Question{question}, Header: dnsmessage.Header{
		ID: header.ID, Response: true, Authoritative: true, RecursionDesired: header.RecursionDesired, RecursionAvailable: true}}
	if len(ips) == 0 {
		reply.RCode = dnsmessage.RCodeNameError
	}
	for _, ip := range ips {
		record := dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET, TTL: 30}}
		switch {
		case ip.Is4() && question.Type == dnsmessage.TypeA:
			record.Body = &dnsmessage.AResource{A: ip.As4()}
		case ip.Is6() && question.Type == dnsmessage.TypeAAAA:
			record.Body = &dnsmessage.AAAAResource{AAAA: ip.As16()}
		default:
			continue
		}
		reply.Answers = append(reply.Answers, record)
	}
	return reply.Pack()
}

const maxDNSMessage = 4096

func forward(query []byte, upstream string) ([]byte, error) {
	conn, err := net.Dial("udp", net.JoinHostPort(upstream, "53"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(2 * time.Second))
	if _, err := conn.Write(query); err != nil {
		return nil, err
	}
	reply := make([]byte, maxDNSMessage)
	n, err := conn.Read(reply)
	return reply[:n], err
}

// serveZone starts two name servers: one for pods, in front of CoreDNS, and one that knows only the zone.
func (c *Cluster) serveZone(z *zone) error {
	for address, upstream := range map[string]string{c.PodDNS(): c.DNS(), outsideDNS: ""} {
		conn, err := net.ListenPacket("udp", net.JoinHostPort(address, "53"))
		if err != nil {
			return err
		}
		c.closeAtStop(conn)
		c.helpers.Go(func() {
			for {
				query := make([]byte, maxDNSMessage)
				n, client, err := conn.ReadFrom(query)
				if err != nil {
					return
				}
				c.helpers.Go(func() {
					if reply, err := z.answer(query[:n], upstream); err == nil { // Otherwise the client asks again.
						_, _ = conn.WriteTo(reply, client)
					}
				})
			}
		})
	}
	return nil
}
