package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"time"
)

// NewPD prepares one more PD member, which Start starts.  Its flags are the members' common ones
// and those given.
func (c *Cluster) NewPD(name string, flags ...string) (*Process, error) {
	p := &Process{Name: name, bin: filepath.Join(c.Opts.Bin, "pd-server"), dir: filepath.Join(c.Opts.Dir, name)}
	if err := c.reserve(p, 2); err != nil {
		return nil, err
	}
	p.args = append([]string{"--name=" + p.Name, "--data-dir=" + p.DataDir(),
		"--client-urls=" + c.scheme() + p.listens[0], "--advertise-client-urls=" + c.scheme() + p.Addrs[0],
		"--peer-urls=" + c.scheme() + p.listens[1], "--advertise-peer-urls=" + c.scheme() + p.Addrs[1],
		"--log-file=" + filepath.Join(p.dir, "pd.log")}, flags...)
	if err := p.configure(c.Opts.PDConfig); err != nil {
		return nil, err
	}
	c.PDs = append(c.PDs, p)
	return p, nil
}

// Forget takes a member off the list of those that run.
func (c *Cluster) Forget(p *Process) {
	for i, other := range c.PDs {
		if other == p {
			c.PDs = append(c.PDs[:i:i], c.PDs[i+1:]...)
			return
		}
	}
}

// DataDir is where the process keeps its data.
func (p *Process) DataDir() string { return filepath.Join(p.dir, "data") }

// UseBinaries makes runs to come use the program of the same name in another folder.
func (p *Process) UseBinaries(folder string) { p.bin = filepath.Join(folder, filepath.Base(p.bin)) }

// UseProgram makes runs to come use the program at this path.
func (p *Process) UseProgram(path string) { p.bin = path }

// EditConfig replaces a text in the configuration file of runs to come.
func (p *Process) EditConfig(old, new string) error {
	config := p.Read("config.toml")
	if !strings.Contains(config, old) {
		return fmt.Errorf("the configuration of %s has no %s", p.Name, old)
	}
	return writeFile(filepath.Join(p.dir, "config.toml"), strings.ReplaceAll(config, old, new))
}

// SetEnv adds variables ("NAME=value") to the environment of runs to come.
func (p *Process) SetEnv(vars ...string) { p.env = append(p.env, vars...) }

// AddFlags adds command line flags to runs to come.
func (p *Process) AddFlags(flags ...string) { p.args = append(p.args, flags...) }

// DropFlags takes off the flags that begin with prefix.
func (p *Process) DropFlags(prefix string) {
	var kept []string
	for _, arg := range p.args {
		if !strings.HasPrefix(arg, prefix) {
			kept = append(kept, arg)
		}
	}
	p.args = kept
}

// Wait waits for the end of the process and tells whether it came within limit.
func (p *Process) Wait(limit time.Duration) bool {
	select {
	case <-p.done:
		return true
	case <-time.After(limit):
		return false
	}
}

// Admin sends one request to the first PD member that answers it, past any network in between.
func (c *Cluster) Admin(method, path, body string, into any) error {
	last := errors.New("no PD member runs")
	for _, p := range c.PDs {
		if p.Running() && !p.paused.Load() {
			if last = call(c.Opts.TLS, method, p.listens[0], path, body, into); last == nil {
				return nil
			}
		}
	}
	return last
}

// Call sends one request to a server's HTTP port and decodes a JSON answer; into may be nil.
func Call(method, address, path, body string, into any) error {
	return call(nil, method, address, path, body, into)
}

// CallAt is Call with the cluster's certificate, if it has one.
func (c *Cluster) CallAt(method, address, path, body string, into any) error {
	return call(c.Opts.TLS, method, address, path, body, into)
}

func call(tls *TLS, method, address, path, body string, into any) error {
	scheme, client := "http://", http.Client{Timeout: 10 * time.Second}
	if tls != nil {
		scheme, client.Transport = "https://", tls.Transport()
	}
	request, err := http.NewRequest(method, scheme+address+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	reply, err := client.Do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %s", method, path, reply.Status, text)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(text, into)
}
