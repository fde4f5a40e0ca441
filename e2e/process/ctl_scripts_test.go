package process

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var exportRows = flag.Int("export-rows", 100_000, "rows that TestCtlRoundTrip sends out and in")

// forBothKinds gives a shell in which `kv` is `tikv-ctl raw` or `tikv-ctl txn` on a new cluster.
func forBothKinds(t *testing.T, test func(t *testing.T, shell func(script string) *exec.Cmd)) {
	for _, kind := range []string{"raw", "txn"} {
		t.Run(kind, func(t *testing.T) {
			c, dir := start(t, 1, 1), t.TempDir()
			program, err := filepath.Abs(ctlPath())
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(dir+"/kv", fmt.Appendf(nil, "#!/bin/sh\nexec %q %s \"$@\"\n", program, kind), 0o644))
			test(t, func(script string) *exec.Cmd {
				cmd := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", `kv() { sh ./kv "$@"; }; `+script)
				cmd.Dir, cmd.Env = dir, append(os.Environ(), "TIKV_CTL_PD="+c.PDAddrs(), "CTL="+program)
				return cmd
			})
		})
	}
}

func TestCtlInScripts(t *testing.T) {
	forBothKinds(t, func(t *testing.T, shell func(string) *exec.Cmd) {
		for _, step := range []struct {
			script         string
			code           int
			output, errors string // All of the first, and a part of the second.
		}{
			{`seq -f 'n/%03g,v' 150 | kv import - --no-header`, 0, "imported 150 rows\n", ""},
			{`kv scan | wc -l`, 0, "100\n", "more keys follow"},
			{`kv scan --limit 149 | wc -l`, 0, "149\n", "more keys follow"},
			{`kv scan --limit 150 | wc -l; kv scan --all --reverse | wc -l`, 0, "150\n150\n", ""},
			// A script of 0.2.0 that captures both streams gets only the rows that it has asked for.
			{`kv scan --limit 3 2>&1 | wc -l; kv scan 2>&1 | wc -l`, 0, "3\n101\n", ""},
			{`kv count --prefix n/1; kv count n/003 n/005 -o json`, 0, "51\n" + `{"count":2}` + "\n", ""},

			{`head -c 300000 /dev/urandom | tee blob | kv put b --value-file -; kv get b --exact | cmp - blob`, 0, "ok\n", ""},
			{`kv put b --value-file /dev/zero`, 1, "", "larger than 32 MiB"},
			{`kv get n/001 >/dev/full`, 1, "", "No space left"},
			{`kv get b >/dev/full`, 1, "", "No space left"},
			{`kv scan >/dev/full`, 1, "", "No space left"},
			{`kv export /dev/full`, 1, "", "No space left"},
			{`"$CTL" cluster >/dev/full`, 1, "", "No space left"},
			{`echo old >out; (trap '' XFSZ; ulimit -f 8; kv export out) || cat out*`, 0, "old\n", "too large"},
			{`(ulimit -c 0 -f 8; kv export out) || ls out*`, 0, "out\n", ""},
			{`kv export out.tsv`, 1, "", "does not write TSV"},
			{`kv export out.csv.gz`, 1, "", "does not compress"},
			{`kv export --prefix n/001 /dev/stdout >>out; kv export --prefix n/002 /dev/fd/3 3>>out; cut -c -12 out`, 0,
				"exported 1 rows\nold\n" + `{"key":"n/00` + "\n" + `{"key":"n/00` + "\n", ""},

			{`kv put user/josé '"é"'; kv get user/josé --exact -o json`, 0, "ok\n" + `{"key":"user/josé","value":"\"é\""}` + "\n", ""},
			{`kv delete "$(kv scan --prefix user/ --keys-only)"`, 1, "", "--escaped"},
			{`kv scan --prefix user/ -o json | kv import -`, 1, "", "--escaped"},
			{`"$CTL" watch --prefix 'user/jos\xc3\xa9'`, 1, "", "757365722F6A6F73C3A9"},
			{`kv delete --escaped 'user/jos\xc3\xa9'; kv count --prefix user/`, 0, "ok\n0\n", ""},
			{`echo hello | kv put dash -`, 0, "ok\n", "--value-file"},
			{`kv cas dash 1 --expect -; kv cas dash 2 --absent --detailed-exit-codes`, 3, "swapped\n", `holds "1"`},
			{`kv get absent --detailed-exit-codes`, 3, "", "does not exist"},
			{`"$CTL" txn get b --at 1798000000`, 2, "", "not a timestamp"},
			{`"$CTL" txn put at 1; "$CTL" txn get at --at 1h --detailed-exit-codes`, 3, "ok\n", "does not exist"},
			{`"$CTL" txn get at --at "$(date -u -d '1 hour ago' +%FT%TZ)" --detailed-exit-codes`, 3, "", "does not exist"},
			{`"$CTL" txn delete at; : >ca.pem; kv get b --cacert ca.pem`, 1, "ok\n", "ca.pem"},
			{`kv get b --cacert missing.pem`, 1, "", "missing.pem"},

			{`printf 'key;value\r\ni/1;a\r\ni/2\r\ni/3;c\r\n' >rows.csv; kv import rows.csv --dry-run`, 1, "", "rows.csv, line 3"},
			{`kv count --prefix i/; kv import rows.csv`, 1, "0\n", "The 1 rows before that line were written"},
			{`sed -i 's,i/2,&;b,' rows.csv; kv import rows.csv --from-line 3; kv export --prefix i/ --format csv`, 0,
				"imported 2 rows\nkey,value,encoding\ni/1,a,\ni/2,b,\ni/3,c,\n", ""},
			{`printf 'j/1,a\nj/%09000d,b\nj/3,c\n' 2 | kv import - --no-header`, 1, "", "line 2: "},
			{`printf 'j/1\n\377\n"j"x,2\nj/4,d\n' | kv import - --no-header --from-line 4`, 0, "imported 1 rows\n", ""},
			{`printf 'bad\n{"key":"j/5","value":"e"}' | kv import - --from-line 2`, 0, "imported 1 rows\n", ""},
			// The lines within a bad row's value are no rows.
			{`printf 'k/1,"\351\nk/2,b\n"\n"k"3,"\nk/4,d\n"\nk/5,e\n' >bad.csv; kv import bad.csv --no-header --from-line 2`, 1, "", "line 4: field 1"},
			{`kv import bad.csv --no-header --from-line 7; kv scan --prefix k/ --keys-only`, 0, "imported 1 rows\nk/5\n", ""},
			{`printf 'k/6,"f\nk/7,g\n' | kv import - --no-header --from-line 2`, 1, "", "line 1: --from-line cannot find the end"},
			{`kv import rows.csv --from-line 30`, 1, "", "only 4 lines"},
			{`kv import /dev/null`, 0, "imported 0 rows\n", "no rows"},
			{`printf 'j/6,a\n,b\n' | "$CTL" txn import - --no-header --dry-run`, 1, "", "line 2: a key must not be empty"},
			{`printf 'key,value,encoding\nj/7,f,utf-8\n' | kv import - --format csv --value-column value; kv get j/7`, 0, "imported 1 rows\nf\n", ""},

			{`kv delete --prefix ''`, 2, "", "empty"},
			{`kv delete --prefix n/`, 1, "", "--yes to delete the 150 keys"},
			{`ask() { echo "$1" | script -qc 'sh ./kv delete --prefix n/1' /dev/null >/dev/null; kv count --prefix n/; }; ask n; ask y`, 0, "150\n99\n", ""},
			{`kv delete --prefix n/ --yes; kv count --prefix i/`, 0, "deleted 99 keys\n3\n", ""},

			// Both go on until they have shown their progress.
			{`: >log; until grep -q 'so far' log; do seq -f 'p/%05g,v' 20000; sleep 0.5; done | kv import - --no-header 2>log >/dev/null; cat log >&2`,
				0, "", "keys so far"},
			{`: >log; kv export --prefix p/ 2>log | { until grep -q 'so far' log; do test "$(head -c 4096)"; sleep 0.1; done; cat; } >/dev/null; cat log >&2`,
				0, "", "keys so far"},
		} {
			var errors strings.Builder
			cmd := shell(step.script)
			cmd.Stderr = &errors
			output, _ := cmd.Output()
			require.Equal(t, step.code, cmd.ProcessState.ExitCode(), "%s: %s", step.script, &errors)
			require.Equal(t, step.output, string(output), step.script)
			require.Contains(t, errors.String(), step.errors, step.script)
			if step.errors == "" {
				require.NotContains(t, errors.String(), "tikv-ctl:", step.script)
			}
		}
	})
}

// The copy has another prefix, so that the second export shows only what the second import has written.
func TestCtlRoundTrip(t *testing.T) {
	forBothKinds(t, func(t *testing.T, shell func(string) *exec.Cmd) {
		cmd := shell(fmt.Sprintf(`
			ulimit -d 65536  # Of memory in KiB, however many rows there are.
			rows() { seq -f '{"key":"'$1'/%%09.0f","value":"é, \"quoted\"\r\n"}' %d; }
			time rows a | kv import -
			time kv export rows.csv
			time sed 's,^a/,b/,' rows.csv | kv import - --format csv
			time kv export --prefix b/ | cmp - <(rows b)`, *exportRows))
		output, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", output)
		t.Logf("%s", output)
	})
}
