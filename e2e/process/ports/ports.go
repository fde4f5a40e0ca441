// Package ports reserves loopback ports for the life of this process, so that concurrent tests never
// share one, even while a server is down between two runs.
//
// A reservation is two sockets, which the kernel closes however the process ends:
//
//   - an abstract Unix socket named after the port excludes other tests, of any user or checkout;
//   - a TCP socket that is bound but does not listen shows that no server has the port, and keeps
//     the kernel from using it as an ephemeral one.  A server that sets SO_REUSEADDR can still listen.
//
// C++ tests make the same reservations with lib/base/testing_ports.h.
package ports

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
)

// The range lies between the kubelet's ports and a store's, below Linux's default ephemeral range.
const first, count = 11_000, 9_000

var (
	mu   sync.Mutex
	next = rand.IntN(count) // Advancing in order leaves room for other processes' blocks.
)

// Addr reserves one port and returns "127.0.0.1:PORT".
func Addr() (string, error) {
	port, err := Block(1)
	return fmt.Sprintf("127.0.0.1:%d", port), err
}

// Block reserves n adjacent ports and returns the lowest.
func Block(n int) (port int, err error) {
	mu.Lock()
	defer mu.Unlock()
	for range count {
		if next+n > count {
			next = 0
		}
		port = first + next
		if err = Reserve(port, n); err == nil {
			next += n
			return port, nil
		}
		next++
	}
	return 0, fmt.Errorf("cannot reserve %d adjacent ports: %w", n, err)
}

// Reserve takes the n ports that begin at port, or none of them.
func Reserve(port, n int) error {
	var held []int
	hold := func(family int, address syscall.Sockaddr) error {
		fd, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		held = append(held, fd)
		if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
			return err
		}
		return syscall.Bind(fd, address)
	}
	for p := port; p < port+n; p++ {
		err := hold(syscall.AF_UNIX, &syscall.SockaddrUnix{Name: fmt.Sprint("@tikv-test-port-", p)})
		if err == nil {
			err = hold(syscall.AF_INET, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: p})
		}
		if err != nil {
			for _, fd := range held {
				syscall.Close(fd)
			}
			return fmt.Errorf("port %d: %w", p, err)
		}
	}
	return nil
}
