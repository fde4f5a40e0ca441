package testbed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"e2e/process/cluster"
)

// With Options.PrivateRegistry, the image localhost/NAME:TAG is at Registry/NAME:TAG.
const (
	Registry         = ControlIP + ":5000"
	RegistryUser     = "testbed"
	RegistryPassword = "not-a-secret"

	registryPasswordBcrypt = "$2b$04$jlbXIvppXeqOi8f2iTS4z.ikX0AouyXDY2wlZNpzRW9FRoQ53MsGG"
)

const registryConfig = `version: 0.1
storage: {filesystem: {rootdirectory: %q}}
auth: {htpasswd: {realm: testbed, path: %q}}
http: {addr: %q, tls: {certificate: %q, key: %q}}
`

// pushArchive copies the archive $1 to the registry $2 with the credentials $3.
const pushArchive = `tag=$(skopeo inspect --format '{{index .Labels "org.opencontainers.image.version"}}' "oci-archive:$1")
skopeo copy --dest-creds "$3" "oci-archive:$1" "docker://$2/$(basename "$1" .tar):$tag"`

// provideImages loads Options.Images into the nodes, or pushes them to the private registry.
func (c *Cluster) provideImages(ctx context.Context) error {
	if !c.Opts.PrivateRegistry {
		return c.Load(ctx, c.Opts.Images...)
	}
	if err := c.startRegistry(ctx); err != nil {
		return err
	}
	for _, archive := range c.Opts.Images {
		push := exec.CommandContext(ctx, "sh", "-ec", pushArchive, "push", archive, Registry, RegistryUser+":"+RegistryPassword)
		push.Env = append(os.Environ(), c.Env()...)
		if out, err := push.CombinedOutput(); err != nil {
			return fmt.Errorf("pushing %s: %w: %s", archive, err, out)
		}
	}
	return nil
}

// startRegistry runs docker-registry from the PATH, with the API server's certificate, which is valid for its address.
func (c *Cluster) startRegistry(ctx context.Context) error {
	program, err := exec.LookPath("docker-registry")
	if err != nil {
		return err
	}
	dir := filepath.Join(c.Opts.Dir, "registry")
	config, users := filepath.Join(dir, "config.yaml"), filepath.Join(dir, "htpasswd")
	text := fmt.Sprintf(registryConfig, c.scratchOf("registry"), users, Registry, c.cert("kube-apiserver"), c.key("kube-apiserver"))
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(config, []byte(text), 0o644),
		os.WriteFile(users, []byte(RegistryUser+":"+registryPasswordBcrypt+"\n"), 0o600)); err != nil {
		return err
	}
	c.registry = cluster.Command("registry", dir, program, "serve", config)
	if err := c.registry.Start(); err != nil {
		return err
	}
	return cluster.Poll(ctx, "the registry", func() error {
		reply, err := c.client.Get("https://" + Registry)
		if err != nil {
			return err
		}
		return reply.Body.Close()
	})
}
