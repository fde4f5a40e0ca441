// Package compose tries deploy/compose.yaml without containers, which ../dockerfile
// has: Compose's own loader reads it, and every server of ours, and Prometheus, runs as the file says.
package compose

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/prometheus"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/stretchr/testify/require"
)

var bin = flag.String("bin", "../../build/release/bin", "folder of the servers")

const file = "../../deploy/compose.yaml"

// composed is the project with an address for each service, which stands in for its name.
type composed struct {
	*types.Project
	dir       string
	addresses map[string]string
}

func read(t *testing.T) *composed {
	options, err := cli.NewProjectOptions([]string{file}, cli.WithProfiles([]string{"*"}))
	if err != nil {
		t.Fatal(err)
	}
	project, err := options.LoadProject(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	c := &composed{Project: project, dir: t.TempDir(), addresses: map[string]string{}}
	for i, name := range project.ServiceNames() { // Of this run alone.
		c.addresses[name] = fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()>>8%250, os.Getpid()%256, i+1)
	}
	return c
}

var hostPort = regexp.MustCompile(`[a-z0-9.-]+:\d`)

// place puts addresses where the text has names, and folders of the test where it has the container's.
func (c *composed) place(service, text string) string {
	text = hostPort.ReplaceAllStringFunc(text, func(found string) string {
		host, port, _ := strings.Cut(found, ":")
		if host == "0.0.0.0" {
			host = service
		}
		if address := c.addresses[host]; address != "" {
			host = address
		}
		return host + ":" + port
	})
	return strings.ReplaceAll(text, `"/data"`, fmt.Sprintf("%q", filepath.Join(c.dir, service, "data")))
}

// run starts what a container of the service would run.
func (c *composed) run(t *testing.T, service, program string) *cluster.Process {
	dir := filepath.Join(c.dir, service)
	var args []string
	for _, arg := range c.Services[service].Command {
		for _, config := range c.Services[service].Configs {
			if strings.HasSuffix(arg, config.Target) {
				path := filepath.Join(dir, filepath.Base(config.Target))
				write(t, path, c.place(service, c.Configs[config.Source].Content))
				arg = strings.Replace(arg, config.Target, path, 1)
			}
		}
		args = append(args, c.place(service, arg))
	}
	p := cluster.Command(service, dir, filepath.Join(*bin, program), args...)
	t.Cleanup(p.Kill)
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	return p
}

func write(t *testing.T, path, text string) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Each image of ours is built by one service, from a stage that the Dockerfile has, under this tree's version.
func TestComposeBuildsTheImages(t *testing.T) {
	text, err := os.ReadFile("../../VERSION")
	require.NoError(t, err)
	version := strings.TrimSpace(string(text))
	services, builds := read(t).Services, map[string]int{}
	for _, service := range services {
		if service.Build == nil {
			continue
		}
		builds[service.Image]++
		require.Equal(t, "localhost/"+service.Build.Target+":"+version, service.Image)
		dockerfile, err := os.ReadFile(filepath.Join(service.Build.Context, service.Build.Dockerfile))
		require.NoError(t, err)
		require.Contains(t, string(dockerfile), " AS "+service.Build.Target+"\n")
		require.Contains(t, string(dockerfile), "\nARG VERSION="+version+"\n")
	}
	for name, service := range services {
		if strings.HasPrefix(service.Image, "localhost/") {
			require.Equal(t, 1, builds[service.Image], "builds of the image of %s", name)
		}
	}
}

func TestCompose(t *testing.T) {
	c := read(t)
	servers := 0
	for name, service := range c.Services {
		for _, volume := range service.Volumes {
			if volume.Type == types.VolumeTypeBind {
				mountable(t, volume.Source)
			}
		}
		if service.ReadOnly && len(service.Configs) > 0 {
			t.Errorf("%s: Compose copies configurations into the container, which must not be read-only for that", name)
		}
		for _, program := range []string{"pd-server", "tikv-server"} {
			if strings.Contains(service.Image, "/"+program+":") {
				c.run(t, name, program)
				servers++
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	if err := cluster.Poll(ctx, "a value written and read", func() error {
		if out, err := c.ctl("raw", "put", "hello", "world"); err != nil {
			return errors.New(out)
		}
		out, err := c.ctl("raw", "get", "hello")
		if err != nil || strings.TrimSpace(out) != "world" {
			return fmt.Errorf("%v %s", err, out)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}

	p, err := prometheus.Start(ctx, t.TempDir(), c.prometheus())
	if p != nil {
		t.Cleanup(p.Kill)
	}
	if err != nil {
		t.Fatal(err)
	}
	if rules, err := p.Rules(); err != nil || len(rules) == 0 {
		t.Errorf("Prometheus found no alerts (%v)", err)
	}
	if err := cluster.Poll(ctx, "all servers at Prometheus", func() error {
		up, err := p.Query("up == 1")
		if err == nil && up != servers {
			err = fmt.Errorf("%d of %d", up, servers)
		}
		return err
	}); err != nil {
		t.Error(err)
	}
	cluster.Await(t, "Prometheus to try TiDB, which does not run here", func() bool {
		found, err := p.Query(fmt.Sprintf(`up{job="tidb", tidb_cluster="compose", instance="%s:10080"}`, c.addresses["tidb"]))
		return err == nil && found == 1
	})
}

// mountable: the folder has files, and they are in it, not at the end of links that a container can't follow.
func mountable(t *testing.T, folder string) {
	files, err := os.ReadDir(folder)
	if err != nil || len(files) == 0 {
		t.Errorf("nothing to mount in %s (%v)", folder, err)
	}
	for _, file := range files {
		if file.Type()&os.ModeSymlink != 0 {
			t.Errorf("%s/%s is a link", folder, file.Name())
		}
	}
}

// ctl runs the service of that name, as `docker compose run ctl` does.
func (c *composed) ctl(args ...string) (string, error) {
	entry := c.Services["ctl"].Entrypoint
	var all []string
	for _, arg := range append(entry[1:len(entry):len(entry)], args...) {
		all = append(all, c.place("ctl", arg))
	}
	out, err := exec.Command(filepath.Join(*bin, filepath.Base(entry[0])), all...).CombinedOutput()
	return string(out), err
}

// prometheus is its configuration, with the alerts where they are here, and a shorter pause.
func (c *composed) prometheus() string {
	text := c.place("prometheus", c.Configs["prometheus"].Content)
	for _, volume := range c.Services["prometheus"].Volumes {
		if volume.Type == types.VolumeTypeBind {
			text = strings.ReplaceAll(text, volume.Target, volume.Source)
		}
	}
	return strings.Replace(text, "scrape_interval: 15s", "scrape_interval: 1s", 1)
}
