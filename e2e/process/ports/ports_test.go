package ports

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

const blockSize = 30

func TestMain(m *testing.M) {
	if os.Getenv("TEST_HOLD_PORTS") == "" {
		os.Exit(m.Run())
	}
	next = 0 // All children compete for the same ports.
	port, err := Block(blockSize)
	if err != nil {
		panic(err)
	}
	fmt.Println(port)
	io.Copy(io.Discard, os.Stdin)
}

func TestProcessesShareNoPort(t *testing.T) {
	var outputs []io.Reader
	for range 8 {
		child := exec.Command("/proc/self/exe")
		child.Env = append(os.Environ(), "TEST_HOLD_PORTS=1")
		in, err := child.StdinPipe()
		require.NoError(t, err)
		out, err := child.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, child.Start())
		t.Cleanup(func() { in.Close(); child.Wait() })
		outputs = append(outputs, out)
	}
	taken := map[int]bool{}
	for _, out := range outputs {
		var lowest int
		_, err := fmt.Fscan(out, &lowest)
		require.NoError(t, err)
		for port := lowest; port < lowest+blockSize; port++ {
			require.False(t, taken[port], "port %d was given twice", port)
			taken[port] = true
			require.ErrorIs(t, Reserve(port, 1), syscall.EADDRINUSE)
		}
	}
}

func TestPortStaysReservedBetweenServers(t *testing.T) {
	addr, err := Addr()
	require.NoError(t, err)
	for range 2 {
		server, err := net.Listen("tcp", addr)
		require.NoError(t, err)
		require.NoError(t, server.Close())
		_, err = net.Dial("tcp", addr)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		require.ErrorIs(t, Reserve(server.Addr().(*net.TCPAddr).Port, 1), syscall.EADDRINUSE)
	}
}

func TestPortOfAnotherServerIsRefused(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	require.ErrorIs(t, Reserve(server.Addr().(*net.TCPAddr).Port, 1), syscall.EADDRINUSE)
}
