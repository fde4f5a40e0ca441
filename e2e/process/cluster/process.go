package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Process is one server; its ports, folder and flags outlive its runs.
type Process struct {
	Name  string
	Addrs []string // PD: client and peer; store: gRPC and status

	listens  []string // Where it listens; Addrs lead there, maybe through a network.
	bin, dir string
	args     []string
	env      []string
	apart    bool // In a process group of its own.
	paused   atomic.Bool

	mu   sync.Mutex
	cmd  *exec.Cmd
	done chan struct{} // closed when cmd has been reaped
	err  error
}

// Command is a process that belongs to no Cluster: its output goes to dir/stdout.log, and a Ctrl-C
// meant for the program that starts it does not reach it.
func Command(name, dir, bin string, args ...string) *Process {
	return &Process{Name: name, dir: dir, bin: bin, args: args, apart: true}
}

func (p *Process) configure(toml string) error {
	if toml == "" {
		return nil
	}
	path := filepath.Join(p.dir, "config.toml")
	p.args = append(p.args, "--config="+path)
	return writeFile(path, toml)
}

// Start runs the server; a second Start after its end continues with its data.
func (p *Process) Start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return err
	}
	out, err := os.OpenFile(filepath.Join(p.dir, "stdout.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := exec.Command(p.bin, p.args...)
	cmd.Stdout, cmd.Stderr = out, out
	if len(p.env) > 0 {
		cmd.Env = append(os.Environ(), p.env...)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: p.apart}
	if err := onSpawner(cmd.Start); err != nil {
		return fmt.Errorf("start %s: %w", p.Name, err)
	}
	p.paused.Store(false)
	done := make(chan struct{})
	p.cmd, p.done, p.err = cmd, done, nil
	go func() {
		err := cmd.Wait()
		p.mu.Lock()
		p.err = err
		p.mu.Unlock()
		close(done)
	}()
	return nil
}

// Running tells whether the process lives.
func (p *Process) Running() bool {
	p.mu.Lock()
	done := p.done
	p.mu.Unlock()
	if done == nil {
		return false
	}
	select {
	case <-done:
		return false
	default:
		return true
	}
}

// Read returns the text of a file in the server's folder, "" when there is none.
func (p *Process) Read(name string) string {
	text, _ := os.ReadFile(filepath.Join(p.dir, name))
	return string(text)
}

// Pid is that of the last run; 0 when there was none.
func (p *Process) Pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// Pause stops the process where it is; Resume lets it go on.
func (p *Process) Pause() {
	p.paused.Store(true)
	p.Signal(syscall.SIGSTOP)
	// Its other threads go on serving until one has been scheduled to take the signal.
	for pid := p.Pid(); p.paused.Load() && p.Running() && p.Pid() == pid && !p.isStopping(); {
		time.Sleep(time.Millisecond)
	}
}

// isStopping tells whether a thread has stopped.  From then on, no other returns from the kernel.
func (p *Process) isStopping() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.Pid()))
	return slices.ContainsFunc(threads, func(path string) bool {
		stat, _ := os.ReadFile(path)
		return bytes.Contains(bytes.ToUpper(stat), []byte(") T "))
	})
}

// Resume is the end of a Pause.
func (p *Process) Resume() {
	p.Signal(syscall.SIGCONT)
	p.paused.Store(false)
}

// Exit is the error that the process ended with; nil while it runs and after a clean end.
func (p *Process) Exit() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// Removed tells whether the process ended as a store does that was removed from the cluster.
func (p *Process) Removed() bool {
	var exit *exec.ExitError
	return errors.As(p.Exit(), &exit) && exit.ExitCode() == 78
}

// Direct is the address it listens on, past any network.
func (p *Process) Direct() string { return p.listens[0] }

// Dir is the process's folder: logs, configuration and data/.
func (p *Process) Dir() string { return p.dir }

// Signal sends sig; a process that has ended is not an error.
func (p *Process) Signal(sig syscall.Signal) {
	if p.Running() {
		_ = p.cmd.Process.Signal(sig)
	}
}

// Kill ends the process without warning and waits for its end.
func (p *Process) Kill() {
	if p.Running() {
		p.Signal(syscall.SIGKILL)
		<-p.done
	}
}

// Stop asks the process to end and waits; after limit it is killed, which is an error, as is an
// exit code.
func (p *Process) Stop(limit time.Duration) error {
	if !p.Running() {
		return nil
	}
	p.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(limit):
		p.Kill()
		return fmt.Errorf("%s did not end within %s of SIGTERM", p.Name, limit)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return fmt.Errorf("%s ended with %w: %s", p.Name, p.err, p.Tail())
	}
	return nil
}

// Tail is the end of what the process has printed.
func (p *Process) Tail() string {
	b, _ := os.ReadFile(filepath.Join(p.dir, "stdout.log"))
	return string(b[max(0, len(b)-2000):])
}

var spawner = make(chan func())

func init() {
	// The parent-death signal fires when the thread that started the child ends, so one thread
	// that never ends starts them all.
	go func() {
		runtime.LockOSThread()
		for f := range spawner {
			f()
		}
	}()
}

func onSpawner(f func() error) error {
	result := make(chan error)
	spawner <- func() { result <- f() }
	return <-result
}
