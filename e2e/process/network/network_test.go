package network

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"e2e/process/ports"
)

// talk starts an echo server behind a proxy and connects to it; this process is called "me".
func talk(t *testing.T) (*Network, net.Conn) {
	t.Helper()
	n := New(1)
	n.Name("me", os.Getpid)
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			conn, err := echo.Accept()
			if err != nil {
				return
			}
			go func() {
				lines := bufio.NewScanner(conn)
				for lines.Scan() {
					fmt.Fprintln(conn, lines.Text())
				}
				conn.Close()
			}()
		}
	}()
	front, err := ports.Addr()
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Expose("echo", front, echo.Addr().String()); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", front)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(); echo.Close(); n.Close() })
	return n, conn
}

// answer is what comes back for a line, "" when nothing does within limit.
func answer(t *testing.T, conn net.Conn, line string, limit time.Duration) string {
	t.Helper()
	if line != "" {
		if _, err := fmt.Fprintln(conn, line); err != nil {
			return "error"
		}
	}
	conn.SetReadDeadline(time.Now().Add(limit))
	text := make([]byte, 100)
	n, err := conn.Read(text)
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		return ""
	}
	if err != nil {
		return "error"
	}
	return string(text[:n])
}

// gRPC C++ opens IPv6 sockets to IPv4 addresses.
func TestConnectionsOfIPv6SocketsHaveAnOwner(t *testing.T) {
	n, first := talk(t)
	address := first.RemoteAddr().(*net.TCPAddr)
	socket, err := syscall.Socket(syscall.AF_INET6, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Skip("no IPv6 here")
	}
	to := &syscall.SockaddrInet6{Port: address.Port}
	copy(to.Addr[:], address.IP.To16())
	if err := syscall.Connect(socket, to); err != nil {
		t.Fatal(err)
	}
	file := os.NewFile(uintptr(socket), "")
	conn, err := net.FileConn(file)
	if err != nil {
		t.Fatal(err)
	}
	file.Close()
	defer conn.Close()
	answer(t, conn, "a", late)
	n.Set("me", "echo", Rule{Cut: true})
	if got := answer(t, conn, "b", soon); got != "" {
		t.Fatalf("cut, and yet %q", got)
	}
}

const soon, late = 100 * time.Millisecond, time.Minute

func TestCutsHoldOneDirectionUntilTheyEnd(t *testing.T) {
	for _, direction := range [][2]string{{"me", "echo"}, {"echo", "me"}} {
		n, conn := talk(t)
		if got := answer(t, conn, "a", late); got != "a\n" {
			t.Fatalf("without rules: %q", got)
		}
		n.Set("somebody", "echo", Rule{Cut: true})
		if got := answer(t, conn, "b", late); got != "b\n" {
			t.Fatalf("another's rule: %q", got)
		}
		n.Set(direction[0], direction[1], Rule{Cut: true})
		if got := answer(t, conn, "c", soon); got != "" {
			t.Fatalf("cut, and yet %q", got)
		}
		n.Heal()
		if got := answer(t, conn, "", late); got != "c\n" {
			t.Fatalf("after the cut: %q", got)
		}
	}
}

func TestLossyCutsResetWhatTheyHeld(t *testing.T) {
	n, conn := talk(t)
	answer(t, conn, "a", late)
	// A line that the proxy reads only after the cut was never held, and passes.
	got := "b\n"
	for cut := soon; got == "b\n" && cut < late; cut *= 2 {
		n.Set("me", "echo", Rule{Cut: true, Lossy: true})
		answer(t, conn, "b", cut)
		n.Heal()
		got = answer(t, conn, "", late)
	}
	if got != "error" {
		t.Fatalf("after the cut: %q", got)
	}
}

func TestDelay(t *testing.T) {
	n, conn := talk(t)
	answer(t, conn, "a", late)
	n.Set("echo", "me", Rule{Delay: 150 * time.Millisecond})
	begin := time.Now()
	if got := answer(t, conn, "b", late); got != "b\n" || time.Since(begin) < 150*time.Millisecond {
		t.Fatalf("%q after %s", got, time.Since(begin))
	}
}

func TestSilenceAndReset(t *testing.T) {
	n, conn := talk(t)
	answer(t, conn, "a", late)
	n.Silence("me", "echo")
	if got := answer(t, conn, "b", soon); got != "" {
		t.Fatalf("half-open, and yet %q", got)
	}
	n.Reset("echo", "me")
	if got := answer(t, conn, "", late); got != "error" {
		t.Fatalf("after the reset: %q", got)
	}
}
