package released

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgramsAreHardened(t *testing.T) {
	for _, program := range []string{"tikv-server", "pd-server", "tikv-ctl"} {
		out, err := exec.Command("readelf", "--wide", "--dynamic", "--dyn-syms", "--segments", filepath.Join(*bin, program)).Output()
		require.NoError(t, err)
		for _, mark := range []string{`__stack_chk_fail`, `__\w+_chk@`, `GNU_RELRO`, `BIND_NOW`, `Flags:.* PIE`, `GNU_STACK.* RW `} {
			require.True(t, regexp.MustCompile(mark).Match(out), "%s lacks %s", program, mark)
		}
	}
}
