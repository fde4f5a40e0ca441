package cluster

import (
	"bufio"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"
)

// Preload makes runs to come load libtikv_fault.so (e2e/shim), so that Fault can hurt them.
func (p *Process) Preload() {
	p.SetEnv("LD_PRELOAD="+filepath.Join(filepath.Dir(p.bin), "libtikv_fault.so"), "TIKV_FAULT="+p.faultSocket())
}

func (p *Process) faultSocket() string { return filepath.Join(p.dir, "fault") }

// Fault sends one command to the preloaded library ("fail sync * EIO times=1"; e2e/shim/README.md)
// and returns the rest of its answer once it is in effect.
func (p *Process) Fault(format string, args ...any) (string, error) {
	command := fmt.Sprintf(format, args...)
	var conn net.Conn
	var err error
	for deadline := time.Now().Add(HangGuard); ; time.Sleep(5 * time.Millisecond) {
		if conn, err = net.Dial("unix", p.faultSocket()); err == nil {
			break
		}
		if time.Now().After(deadline) || !p.Running() {
			return "", fmt.Errorf("%s: %w", p.Name, err)
		}
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(HangGuard))
	if _, err := fmt.Fprintln(conn, command); err != nil {
		return "", err
	}
	answer, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("%s: %s: %w", p.Name, command, err)
	}
	rest, ok := strings.CutPrefix(strings.TrimSpace(answer), "ok")
	if !ok {
		return "", fmt.Errorf("%s: %s: %s", p.Name, command, answer)
	}
	return strings.TrimSpace(rest), nil
}
