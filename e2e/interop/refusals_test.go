package interop

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// dialogue is a test program that makes one call for each line on its standard input, with one client:
//
//	raw-calls|txn-calls PD_ADDRESS v1|v2
//
// A line is "put KEY", "get KEY", "batch-get KEY" or "scan START END". The program answers with the line
// "ok NUMBER_OF_KEYS" or "error TEXT".
type dialogue struct {
	t       *testing.T
	calls   io.Writer
	answers *bufio.Scanner
	stderr  string // A file.
}

func (p program) open(t *testing.T, args ...string) *dialogue {
	cmd := p.command(t, args...)
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	defer stderr.Close()
	cmd.Stderr = stderr
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() }) // The end of the test's context has killed it.
	return &dialogue{t, stdin, bufio.NewScanner(stdout), stderr.Name()}
}

func (d *dialogue) ask(call string) string {
	d.t.Helper()
	began := time.Now()
	fmt.Fprintln(d.calls, call)
	if !d.answers.Scan() {
		d.t.Fatalf("%s: the program has ended: %s", call, d.log())
	}
	answer := d.answers.Text()
	d.t.Logf("%s: %s: %.300s", call, time.Since(began).Round(time.Millisecond), answer)
	return strings.ReplaceAll(answer, `\`, "") // Clients quote the server's text, some repeatedly.
}

func (d *dialogue) log() string {
	text, err := os.ReadFile(d.stderr)
	require.NoError(d.t, err)
	return strings.ReplaceAll(string(text), `\`, "")
}

func (d *dialogue) succeeds(call string, count int) {
	d.t.Helper()
	require.Equal(d.t, fmt.Sprint("ok ", count), d.ask(call), "%s\n%s", call, d.log())
}

func (d *dialogue) fails(call, text string) {
	d.t.Helper()
	assert.Regexp(d.t, "^error .*"+text, d.ask(call), call)
}

func (d *dialogue) failsAndLogs(call, text string) {
	d.t.Helper()
	before := len(d.log())
	d.fails(call, "")
	assert.Contains(d.t, d.log()[before:], text, call)
}

func denied(who cluster.Identity) string { return fmt.Sprintf("permission denied for %q", who.Name) }

func revoke(t *testing.T, c *cluster.Cluster, who cluster.Identity) {
	require.NoError(t, c.ChangeAccess(limited(t), "DELETE", "/grants/"+who.Name, ""))
}

// callsOn writes one key below "owner/", and reads it in every way. The scan covers exactly that prefix.
func callsOn(owner string) []string {
	return strings.Split(strings.ReplaceAll("put @/key,get @/key,batch-get @/key,scan @/ @0", "@", owner), ",")
}

func (d *dialogue) mayUse(owner string) {
	for _, call := range callsOn(owner) {
		d.succeeds(call, 1)
	}
}

func (d *dialogue) mayNotUse(owner string, who cluster.Identity) {
	for _, call := range callsOn(owner) {
		d.fails(call, denied(who))
	}
}

func TestRefusalsWithPrefixes(t *testing.T) {
	programs := map[string]program{"go": goProgram("go-calls"), "rust": rust(t), "java": java(t), "python": python(t)}
	for test, field := range map[string]string{"raw-calls": "raw_prefixes", "txn-calls": "prefixes"} {
		c := startEnforcing(t, 1, "")
		tenant := func(name string) cluster.Identity {
			return grant(t, c, name, fmt.Sprintf(`{%q: ["%s/"]}`, field, name))
		}
		programs["go"].as(tenant("other")).open(t, test, c.PDAddrs(), "v1").mayUse("other")
		for language, p := range programs {
			who, pd := tenant(language), c.PDAddrs()
			if language == "python" {
				pd = startSidecar(t, c, who)
			}
			t.Run(language+"/"+test, func(t *testing.T) {
				t.Parallel()
				d := p.as(who).open(t, test, pd, "v1")
				d.mayUse(language)
				d.mayNotUse("other", who)
				d.fails("scan "+language+"/ z", denied(who)) // Not a part of the result.
				d.mayUse(language)
				revoke(t, c, who)
				d.mayNotUse(language, who)
				p.as(who).open(t, test, pd, "v1").fails("get "+language+"/key", denied(who))
			})
		}
	}
}

func TestRefusalsWithKeyspaces(t *testing.T) {
	c := startEnforcing(t, 1, apiV2)
	grantKeyspace(t, c, "other")
	for language, p := range map[string]program{"go": goProgram("go-calls"), "rust": rust(t)} {
		for _, test := range []string{"raw-calls", "txn-calls"} {
			who := grantKeyspace(t, c, language+"-"+test)
			t.Run(language+"/"+test, func(t *testing.T) {
				t.Parallel()
				p.as(who).in("other").open(t, test, c.PDAddrs(), "v2").mayNotUse(language, who)
				d := p.as(who).in(who.Name).open(t, test, c.PDAddrs(), "v2")
				d.mayUse(language)
				revoke(t, c, who)
				d.mayNotUse(language, who)
			})
		}
	}
}

func TestRefusalsInJuiceFS(t *testing.T) {
	c := startEnforcing(t, 1, "")
	owner := grant(t, c, "owner", `{"prefixes": ["owner-volume%FD"]}`)
	volume := juiceFS(c, "owner").as(owner).open(t, "-calls")
	volume.succeeds("format", 0)
	volume.succeeds("mount", 0)
	volume.succeeds("create /a", 1)

	other := grant(t, c, "other", `{"prefixes": ["other-volume%FD"]}`)
	foreign := juiceFS(c, "owner").as(other).open(t, "-calls")
	foreign.fails("mount", denied(other))
	foreign.fails("format", denied(other))
	volume.succeeds("list", 1)

	revoke(t, c, owner)
	volume.failsAndLogs("list", denied(owner))
	volume.failsAndLogs("create /b", denied(owner))
}
