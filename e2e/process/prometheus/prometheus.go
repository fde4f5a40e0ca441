// Package prometheus runs a real Prometheus on a port of its own, and asks it.
package prometheus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"e2e/process/cluster"
)

// Prometheus is a running server; it ends with the program that started it.
type Prometheus struct {
	*cluster.Process
	address string
}

// Programs is the folder of `prometheus` and `promtool`, which are fetched if they are not here.
func Programs() (string, error) {
	_, here, _, _ := runtime.Caller(0)
	out, err := exec.Command(filepath.Join(filepath.Dir(here), "../../setup/prometheus")).Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		err = errors.New(string(exit.Stderr))
	}
	return strings.TrimSpace(string(out)), err
}

// Start runs one with its configuration file (YAML), data and log in dir, and waits until it serves.
func Start(ctx context.Context, dir, config string) (*Prometheus, error) {
	programs, err := Programs()
	if err != nil {
		return nil, err
	}
	address, err := cluster.FreeAddr()
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "prometheus.yaml")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return nil, err
	}
	p := &Prometheus{address: address, Process: cluster.Command("prometheus", dir,
		filepath.Join(programs, "prometheus"), "--config.file="+file, "--web.listen-address="+address,
		"--storage.tsdb.path="+filepath.Join(dir, "data"))}
	if err := p.Process.Start(); err != nil {
		return nil, err
	}
	return p, cluster.Poll(ctx, "Prometheus", func() error {
		if !p.Running() {
			return errors.New(p.Tail())
		}
		_, err := p.Query("vector(1)")
		return err
	})
}

// Sample is the present value of a series.
type Sample struct {
	Labels map[string]string
	Value  float64
}

// Samples evaluates a query for an instant vector, and leaves out values that are not numbers.
func (p *Prometheus) Samples(query string) ([]Sample, error) {
	var found struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	if err := p.get("query?query="+url.QueryEscape(query), &found); err != nil {
		return nil, err
	}
	var samples []Sample
	for _, series := range found.Result {
		value, err := strconv.ParseFloat(fmt.Sprint(series.Value[1]), 64)
		if err != nil {
			return nil, err
		}
		if !math.IsNaN(value) {
			samples = append(samples, Sample{series.Metric, value})
		}
	}
	return samples, nil
}

// Query returns the number of Samples.
func (p *Prometheus) Query(query string) (int, error) {
	samples, err := p.Samples(query)
	return len(samples), err
}

// Rule is an alert or a record as Prometheus has read it.
type Rule struct {
	Name, Query, Health, LastError string
	Annotations                    map[string]string
}

// Rules are those of all files.
func (p *Prometheus) Rules() ([]Rule, error) {
	var found struct{ Groups []struct{ Rules []Rule } }
	err := p.get("rules", &found)
	var rules []Rule
	for _, group := range found.Groups {
		rules = append(rules, group.Rules...)
	}
	return rules, err
}

// get reads the data of an answer of the API.
func (p *Prometheus) get(path string, into any) error {
	reply, err := http.Get("http://" + p.address + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	answer := struct {
		Error string
		Data  any
	}{Data: into}
	if err := json.NewDecoder(reply.Body).Decode(&answer); err != nil {
		return fmt.Errorf("%s: %w", reply.Status, err)
	}
	if answer.Error != "" {
		return errors.New(answer.Error)
	}
	return nil
}
