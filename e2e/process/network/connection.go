package network

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// queued bounds what is under way in one direction: chunks of at most chunkBytes.
const (
	queued     = 64
	chunkBytes = 32 << 10
)

// connection is one proxied TCP connection.
type connection struct {
	network        *Network
	from, to       string
	client, server *net.TCPConn
	silent         atomic.Bool
	done           chan struct{}
	once           sync.Once
}

type chunk struct {
	data []byte // nil: the sender has closed its side.
	due  time.Time
}

func (n *Network) serve(client *net.TCPConn, to, address string) {
	from := n.owner(client)
	c := &connection{network: n, from: from, to: to, client: client, done: make(chan struct{})}
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		client.Close()
		return
	}
	n.conns[c] = true
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		delete(n.conns, c)
		n.mu.Unlock()
	}()
	if !c.passes(from, to) || !c.passes(to, from) {
		c.reset()
		return
	}
	server, err := net.Dial("tcp", address)
	if err != nil {
		c.reset()
		return
	}
	n.mu.Lock()
	c.server = server.(*net.TCPConn)
	n.mu.Unlock()
	var pumps sync.WaitGroup
	pumps.Add(2)
	go func() { defer pumps.Done(); c.pump(from, to, c.client, c.server) }()
	go func() { defer pumps.Done(); c.pump(to, from, c.server, c.client) }()
	pumps.Wait()
	client.Close()
	server.Close()
}

// passes waits until bytes may flow; false when the connection has ended meanwhile.
func (c *connection) passes(from, to string) bool {
	held := false
	for {
		rule, changed := c.network.rule(from, to)
		if !rule.Cut {
			return true
		}
		lossy := rule.Lossy
		select {
		case <-changed:
			held = true
		case <-c.done:
			return false
		}
		if now, _ := c.network.rule(from, to); held && lossy && !now.Cut {
			return false
		}
	}
}

// pump moves one direction until its end.
func (c *connection) pump(from, to string, in, out *net.TCPConn) {
	chunks := make(chan chunk, queued)
	go c.read(from, to, in, chunks)
	for {
		select {
		case next := <-chunks:
			if !c.deliver(from, to, next, out) {
				return
			}
		case <-c.done:
			return
		}
	}
}

// read queues what arrives; an end by reset ends the connection once the network lets it pass.
func (c *connection) read(from, to string, in *net.TCPConn, chunks chan<- chunk) {
	buffer := make([]byte, chunkBytes)
	for {
		size, err := in.Read(buffer)
		next := chunk{bytes.Clone(buffer[:size]), time.Now().Add(c.network.lateness(from, to))}
		if err != nil {
			next.data = nil
		}
		select {
		case chunks <- next:
		case <-c.done:
			return
		}
		if err != nil {
			return
		}
	}
}

// deliver hands on one chunk when its time has come; false: nothing more flows.
func (c *connection) deliver(from, to string, next chunk, out *net.TCPConn) bool {
	if wait := time.Until(next.due); wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-c.done:
			return false
		}
	}
	if !c.passes(from, to) {
		c.reset()
		return false
	}
	if c.silent.Load() {
		return next.data != nil // The end does not arrive either.
	}
	if next.data == nil {
		out.CloseWrite()
		return false
	}
	if _, err := out.Write(next.data); err != nil {
		c.reset()
		return false
	}
	return true
}

// reset ends both sides at once.
func (c *connection) reset() {
	c.once.Do(func() {
		close(c.done)
		for _, side := range []*net.TCPConn{c.client, c.server} {
			if side != nil {
				side.SetLinger(0)
				side.Close()
			}
		}
	})
}
