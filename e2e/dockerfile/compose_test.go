package dockerfile

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

var (
	bin            = flag.String("bin", "build/release/bin", "folder of the programs for Compose's images")
	composeProgram = flag.String("compose", "", "path of docker-compose")
)

// TestComposePage runs the page's commands.  TiDB and Grafana are left out, since Debian has neither.
func TestComposePage(t *testing.T) {
	if *composeProgram == "" {
		t.Skip("needs -compose")
	}
	require.NotContains(t, sh(t, "ip -oneline link show up"), "\n", "run it through ./isolated")
	isolatePodman(t)
	loadComposeImages(t)
	t.Setenv("DOCKER_HOST", "unix:///run/podman.sock")
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	service := cluster.Command("podman", t.TempDir(), "podman", "system", "service", "--time=0", os.Getenv("DOCKER_HOST"))
	require.NoError(t, service.Start())
	t.Cleanup(service.Kill)
	await(t, "Podman's API", func() error { _, err := os.Stat("/run/podman.sock"); return err })

	page := sh(t, "cat docs/deploy/compose.md")
	printed := func(verb string) string {
		found := regexp.MustCompile("docker compose( -f [^\n`]* " + verb + "[^\n`]*)").FindStringSubmatch(page)
		require.NotNil(t, found, verb)
		return *composeProgram + found[1]
	}
	shows := func(script, text string, count int) {
		await(t, fmt.Sprintf("%d times %q", count, text), func() error {
			out, err := command(script).Output()
			if strings.Count(string(out), text) != count {
				return fmt.Errorf("%s: %v: %s", script, err, out)
			}
			t.Logf("%s\n%.2000s", script, out)
			return nil
		})
	}
	up := strings.Replace(printed("up"), "--build", "--no-build --pull=never", 1) + " pd-{1,2,3} tikv-{1,2,3} prometheus"
	const prometheus = "curl -fsS --noproxy '*' 127.0.0.1:9090/api/v1/"

	sh(t, up)
	shows(printed("cluster"), " Up ", 3)
	sh(t, printed("raw put"))
	shows(prometheus+"targets", `"health":"up"`, 6)
	shows(strings.Replace(printed("cluster"), "ctl cluster", "ctl store ok-to-stop tikv-2:20160", 1), "Safe to stop", 1)
	sh(t, printed("stop"))
	shows(printed("raw get"), "world", 1)
	shows(prometheus+"alerts | grep -o -m1 TikvStoreAway | uniq", "TikvStoreAway", 1)

	sh(t, strings.TrimSuffix(printed("down"), " --volumes"))
	sh(t, up)
	shows(printed("raw get"), "world", 1)
	sh(t, printed("down"))
	require.Empty(t, sh(t, "podman ps --all --quiet; podman volume ls --quiet"))
}

// loadComposeImages gives Podman our images, and one of Debian's Prometheus under the name that the file asks for.
func loadComposeImages(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(dir+"/prometheus.Dockerfile", []byte(`FROM scratch
COPY rootfs/ /
ENTRYPOINT ["/usr/bin/prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
`), 0o644))
	sh(t, fmt.Sprintf(`deploy/images --bin %[2]q --out %[1]q pd-server tikv-server tikv-ctl
		deploy/images --bin "$(e2e/setup/prometheus)" --out %[1]q --dockerfiles %[1]q --version debian
		for archive in %[1]q/*.tar; do podman load --quiet --input "$archive"; done
		podman tag localhost/prometheus:debian "$(grep -o 'prom/prometheus:.*' deploy/compose.yaml)"`, dir, *bin))
}
