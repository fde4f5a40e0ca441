package process

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func checkHardened(t *testing.T, folder string, files ...string) {
	t.Helper()
	for _, file := range files {
		marks := []string{`__stack_chk_fail`, `__\w+_chk@`, `GNU_RELRO`, `BIND_NOW`, `GNU_STACK.* RW `}
		if !strings.HasSuffix(file, ".so") {
			marks = append(marks, `Flags:.* PIE`)
		}
		out := mustRun(t, folder, "readelf", "--wide", "--dynamic", "--dyn-syms", "--segments", file)
		for _, mark := range marks {
			require.True(t, regexp.MustCompile(mark).MatchString(out), "%s lacks %s", file, mark)
		}
		require.Empty(t, regexp.MustCompile(`PATH\).*[\[:]/.*`).FindString(out), "%s looks for libraries in a folder of this machine", file)
	}
}

func TestProgramsAreHardened(t *testing.T) {
	checkHardened(t, *bin, "tikv-server", "pd-server", "tikv-ctl")
}
