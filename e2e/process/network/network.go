// Package network stands between processes: every server port is reached through a TCP proxy of its
// own, and what passes from one process to another can be cut, delayed or lost, in each direction.
// It needs no rights and no kernel modules.
//
// A connection belongs to the process that opened it, found by its socket in /proc.  What flows from
// A to B are the requests of A's connections and the answers on B's: a one-way cut stops both.
package network

import (
	"math/rand"
	"net"
	"sync"
	"time"
)

// Client is the name of everything that is not a named process: tests and their loads.
const Client = "client"

// Rule is what happens to bytes from one process to another.  The zero value lets them pass.
type Rule struct {
	// Cut holds bytes back, and the ends of connections; they flow again when the rule goes, unless
	// Lossy, which then resets the connections that had something to deliver.
	Cut, Lossy bool
	// Delay is added to every chunk, plus a random part of Jitter; order is kept.
	Delay, Jitter time.Duration
}

type direction struct{ from, to string }

// Network holds the rules and the connections.  All methods are safe for concurrent use.
type Network struct {
	mu      sync.Mutex
	random  *rand.Rand
	rules   map[direction]Rule
	changed chan struct{} // Closed and replaced when rules change.
	pids    map[string]func() int
	conns   map[*connection]bool
	servers []net.Listener
	closed  bool
	owners  socketOwners
}

// New returns a network without rules.
func New(seed int64) *Network {
	return &Network{random: rand.New(rand.NewSource(seed)), rules: map[direction]Rule{},
		changed: make(chan struct{}), pids: map[string]func() int{}, conns: map[*connection]bool{}}
}

// Name tells whose connections are those of the process that pid returns; 0: none at the moment.
func (n *Network) Name(process string, pid func() int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pids[process] = pid
}

// Expose listens on `front` for connections to process and passes them on to address.
func (n *Network) Expose(process, front, address string) error {
	listener, err := net.Listen("tcp", front)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.servers = append(n.servers, listener)
	n.mu.Unlock()
	go func() {
		for {
			accepted, err := listener.Accept()
			if err != nil {
				return
			}
			go n.serve(accepted.(*net.TCPConn), process, address)
		}
	}()
	return nil
}

// Set replaces the rule from one process to another.
func (n *Network) Set(from, to string, rule Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if rule == (Rule{}) {
		delete(n.rules, direction{from, to})
	} else {
		n.rules[direction{from, to}] = rule
	}
	n.announce()
}

// Heal removes all rules.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rules = map[direction]Rule{}
	n.announce()
}

func (n *Network) announce() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// Silence turns the connections that exist between two processes half-open: both ends believe in
// them, and nothing arrives any more.  New connections are not concerned.
func (n *Network) Silence(a, b string) { n.each(a, b, func(c *connection) { c.silent.Store(true) }) }

// Reset ends the connections that exist between two processes with a TCP reset.
func (n *Network) Reset(a, b string) { n.each(a, b, (*connection).reset) }

func (n *Network) each(a, b string, f func(c *connection)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.from == a && c.to == b || c.from == b && c.to == a {
			f(c)
		}
	}
}

// Close ends all connections and stops listening.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	for _, s := range n.servers {
		s.Close()
	}
	for c := range n.conns {
		c.reset()
	}
}

// rule returns what holds now, and a channel that is closed when that may have changed.
func (n *Network) rule(from, to string) (Rule, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.rules[direction{from, to}], n.changed
}

// lateness draws how late a chunk arrives.
func (n *Network) lateness(from, to string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	rule := n.rules[direction{from, to}]
	late := rule.Delay
	if rule.Jitter > 0 {
		late += time.Duration(n.random.Int63n(int64(rule.Jitter)))
	}
	return late
}
