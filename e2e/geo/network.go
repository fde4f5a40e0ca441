package main

import (
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A site is a network namespace with one address: a zone, or the controller, which has no delay.
type site int

const (
	zoneA site = iota
	zoneB
	zoneC
	controller
	sites
)

var zones = []site{zoneA, zoneB, zoneC}

func (s site) String() string       { return string(rune('a' + s)) }
func (s site) ip() string           { return fmt.Sprintf("10.0.0.%d", int(s)+1) }
func (s site) addr(port int) string { return fmt.Sprintf("%s:%d", s.ip(), port) }

type packet struct {
	data []byte
	due  time.Time
}

// router carries IP packets between the sites' TUN devices, in order.  It delays them itself, because
// not every kernel has netem.  The namespaces have no other link, and vanish with this process.
type router struct {
	devices, namespaces [sites]*os.File

	mu            sync.Mutex
	delay, jitter time.Duration // One way.
	isolated      [sites]bool
}

// newRouter makes the zones' namespaces.  The process's own becomes the controller's.
func newRouter() (*router, error) {
	r := &router{}
	for s := range sites {
		done := make(chan error)
		go func() {
			runtime.LockOSThread() // Never unlocked, so no other goroutine runs in that namespace.
			done <- r.attach(s)
		}()
		if err := <-done; err != nil {
			return nil, fmt.Errorf("cannot set up a network namespace: %w", err)
		}
	}
	for s := range sites {
		go r.receive(s)
	}
	return r, nil
}

func (r *router) attach(s site) (err error) {
	if s != controller {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return err
		}
	}
	if r.namespaces[s], err = os.Open("/proc/thread-self/ns/net"); err != nil {
		return err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("/dev/net/tun: %w", err)
	}
	request := must(unix.NewIfreq("wan"))
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return err
	}
	r.devices[s] = os.NewFile(uintptr(fd), "wan")
	for _, args := range [][]string{
		{"link", "set", "lo", "up"},
		{"address", "add", s.ip() + "/24", "dev", "wan"},
		{"link", "set", "wan", "up"},
	} {
		if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %v: %w: %s", args, err, out)
		}
	}
	return nil
}

// enter returns the arguments with which nsenter runs a command in the zone.
func (r *router) enter(zone site, command ...string) []string {
	return append([]string{fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), r.namespaces[zone].Fd())}, command...)
}

// setRoundTrip makes a round trip between zones take rtt, plus up to jitter.
func (r *router) setRoundTrip(rtt, jitter time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay, r.jitter = rtt/2, jitter/2
}

// isolate drops all packets between the zone and the other zones, or ends that.
func (r *router) isolate(zone site, on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isolated[zone] = on
}

func (r *router) route(from, to site) (delay time.Duration, passes bool) {
	if from == controller || to == controller {
		return 0, true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.delay + time.Duration(rand.Int63n(int64(r.jitter)+1)), !r.isolated[from] && !r.isolated[to]
}

func (r *router) receive(from site) {
	var links [sites]chan packet
	for to := range sites {
		links[to] = make(chan packet, 8192)
		go r.deliver(links[to], to)
	}
	const mtu, ipv4Header = 1500, 20
	for {
		data := make([]byte, mtu)
		size := must(r.devices[from].Read(data))
		to := site(data[ipv4Header-1]) - 1 // The last byte of the destination address.
		if size < ipv4Header || data[0]>>4 != 4 || to < 0 || to >= sites {
			continue
		}
		if delay, passes := r.route(from, to); passes {
			select {
			case links[to] <- packet{data[:size], time.Now().Add(delay)}:
			default: // A full link drops packets.
			}
		}
	}
}

func (r *router) deliver(link <-chan packet, to site) {
	for p := range link {
		time.Sleep(time.Until(p.due))
		must(r.devices[to].Write(p.data))
	}
}
