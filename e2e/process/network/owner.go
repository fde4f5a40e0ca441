package network

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"
)

// socketOwners is the result of one search through /proc. A search takes tens of milliseconds, so
// connections that arrive together share one. With a search for each, a cluster that restarts would
// time out and reconnect faster than the proxies could accept.
type socketOwners struct {
	mu     sync.Mutex
	begun  time.Time
	byEnds map[string]string // Local and remote address, as /proc/net/tcp prints them.
}

// owner names the process at the other end of an accepted loopback connection.
func (n *Network) owner(accepted *net.TCPConn) string {
	asked := time.Now()
	n.owners.mu.Lock()
	defer n.owners.mu.Unlock()
	if !n.owners.begun.After(asked) {
		n.owners.begun = time.Now()
		n.owners.byEnds = connectionsOf(n.ownersByInode())
	}
	ends := hexAddr(accepted.RemoteAddr().(*net.TCPAddr)) + hexAddr(accepted.LocalAddr().(*net.TCPAddr))
	if name, found := n.owners.byEnds[ends]; found {
		return name
	}
	return Client
}

// ownersByInode lists the sockets of the named processes.
func (n *Network) ownersByInode() map[string]string {
	n.mu.Lock()
	pids := map[string]int{}
	for name, pid := range n.pids {
		pids[name] = pid()
	}
	n.mu.Unlock()
	owners := map[string]string{}
	for name, pid := range pids {
		folder := fmt.Sprintf("/proc/%d/fd", pid)
		files, _ := os.ReadDir(folder) // A process that is not running has none.
		for _, file := range files {
			target, _ := os.Readlink(folder + "/" + file.Name())
			if inode, isSocket := strings.CutPrefix(target, "socket:["); isSocket {
				owners[strings.TrimSuffix(inode, "]")] = name
			}
		}
	}
	return owners
}

// connectionsOf finds the ends of these sockets. gRPC C++ reaches IPv4 addresses through IPv6 sockets.
func connectionsOf(ownersByInode map[string]string) map[string]string {
	const mapped = "0000000000000000FFFF0000"
	byEnds := map[string]string{}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // Without IPv6 the second is missing.
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) < 10 {
				continue
			}
			if name, found := ownersByInode[fields[9]]; found {
				byEnds[strings.TrimPrefix(fields[1], mapped)+strings.TrimPrefix(fields[2], mapped)] = name
			}
		}
	}
	return byEnds
}

func hexAddr(a *net.TCPAddr) string {
	ip := a.IP.To4()
	return fmt.Sprintf("%02X%02X%02X%02X:%04X", ip[3], ip[2], ip[1], ip[0], a.Port)
}
