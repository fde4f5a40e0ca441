// Package dockerfile builds the Dockerfile with Podman on a bare Debian root, and runs Compose.  It needs root,
// micromamba and packages.txt.  The build compiles everything unless -caches is given.
package dockerfile

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

var caches = flag.String("caches", "", "folder, such as ~/.cache, whose ccache and tikv-cpp the build uses; default: empty caches")

// TestDockerfile runs `make push` with a container engine, and then the images that the registry has.
func TestDockerfile(t *testing.T) {
	version, commit := sh(t, "cat VERSION"), sh(t, `git -c safe.directory="$PWD" rev-parse HEAD`)
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Dir(sh(t, "e2e/k8s/components/tool helm")))
	registry := startRegistry(t)
	image := func(name string) string { return registry + "/" + name + ":" + version }
	isolatePodman(t)
	sh(t, `podman import --quiet "$(e2e/setup/debian-root bookworm)" localhost/bare-debian`)
	sh(t, `tar --create --dereference --transform 's,.*,bin/micromamba,' "$(command -v micromamba)" |
		podman import --quiet - localhost/micromamba`)

	flags := "--network=host --pull=never --build-arg=BASE_IMAGE=localhost/bare-debian --build-arg=MICROMAMBA_IMAGE=localhost/micromamba"
	if *caches != "" {
		for _, name := range []string{"ccache", "tikv-cpp"} {
			flags += fmt.Sprintf(" --volume=%s:/root/.cache/%s", filepath.Join(*caches, name), name)
		}
	}
	sh(t, fmt.Sprintf("make push BUILD=optimized REGISTRY=%s PLAIN_HTTP=1 BUILDER=podman BUILD_FLAGS=%q >&2", registry, flags))
	sh(t, "podman rmi --all --force")

	const run = "podman run --pull=never --read-only --cap-drop=all "
	for name, programs := range map[string][]string{
		"pd-server":     {"pd-server", "tikv-ctl"},
		"tikv-server":   {"tikv-server"},
		"tikv-ctl":      {"tikv-ctl"},
		"tikv-operator": {"tikv-operator", "kubectl-tikv"},
	} {
		sh(t, "podman pull --quiet --tls-verify=false "+image(name))
		require.Equal(t, "65532:65532 "+version,
			sh(t, `podman image inspect --format '{{.User}} {{index .Labels "org.opencontainers.image.version"}}' `+image(name)))
		for _, program := range programs {
			said := sh(t, run+"--rm --network=none --entrypoint="+program+" "+image(name)+" --version")
			require.Contains(t, said, version)
			require.Contains(t, said, commit[:12])
		}
	}

	// The containers share a loopback interface of their own, so the default ports are free.
	sh(t, run+"--detach --volume=pd:/data --network=none --name=pd "+image("pd-server"))
	sh(t, run+"--detach --volume=store:/data --network=container:pd --name=store "+image("tikv-server")+" --pd=127.0.0.1:2379")
	ctl := run + "--rm --network=container:pd " + image("tikv-ctl")
	await(t, "a put", func() error { return command(ctl + " raw put hello world").Run() })
	require.Equal(t, "world", sh(t, ctl+" raw get hello"))
}

// isolatePodman keeps Podman's images, containers and cache mounts in a folder that goes with the test.
func isolatePodman(t *testing.T) {
	dir, err := os.MkdirTemp("/var/tmp", "podman-") // Podman limits the length of this path.
	require.NoError(t, err)
	t.Setenv("CONTAINERS_STORAGE_CONF", writeFile(t, fmt.Sprintf(`[storage]
driver = "overlay"
graphroot = "%[1]s/root"
runroot = "%[1]s/run"
options.overlay.skip_mount_home = "true"
`, dir)))
	t.Setenv("CONTAINERS_CONF", writeFile(t, fmt.Sprintf(`[engine]
tmp_dir = "%[1]s/tmp"
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
[network]
network_backend = "netavark"
network_config_dir = "%[1]s/networks"
[containers]
# Podman's defaults exceed the hard limits of some machines.
default_ulimits = ["nofile=16384:16384", "nproc=4096:4096"]
`, dir)))
	t.Setenv("TMPDIR", dir)
	t.Cleanup(func() {
		// The store goes first, because it uses PD's network.
		sh(t, "podman rm --ignore --force --time=0 store; podman rm --all --force --time=0; podman volume rm --all")
		require.NoError(t, os.RemoveAll(dir))
	})
}

// startRegistry returns the address of an empty registry on loopback.
func startRegistry(t *testing.T) string {
	address, err := cluster.FreeAddr()
	require.NoError(t, err)
	dir := t.TempDir()
	config := fmt.Sprintf("{version: 0.1, storage: {filesystem: {rootdirectory: %q}}, http: {addr: %q}}", dir, address)
	registry := cluster.Command("registry", dir, sh(t, "e2e/k8s/components/tool docker-registry"), "serve", writeFile(t, config))
	t.Cleanup(registry.Kill)
	require.NoError(t, registry.Start())
	await(t, "the registry", func() error { return cluster.Call("GET", address, "/v2/", "", nil) })
	return address
}

func await(t *testing.T, what string, try func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	require.NoError(t, cluster.Poll(ctx, what, try))
}

func writeFile(t *testing.T, text string) (path string) {
	path = filepath.Join(t.TempDir(), "config")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// command is a shell command at the root of the repository.
func command(text string) *exec.Cmd {
	cmd := exec.Command("bash", "-euc", text)
	cmd.Dir, cmd.Stderr = "../..", os.Stderr
	return cmd
}

// sh runs a command that must succeed, and returns its standard output.
func sh(t *testing.T, text string) string {
	t.Helper()
	out, err := command(text).Output()
	require.NoError(t, err, "%s\n%s", text, out)
	return strings.TrimSpace(string(out))
}
