package k8s

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// inContainer runs a command that must fail, in a mount namespace where /sys/fs/cgroup looks like a container's.
func inContainer(t *testing.T, command string) (output string, status int) {
	t.Helper()
	if exec.Command("unshare", "--map-root-user", "--mount", "true").Run() != nil {
		t.Skip("needs the right to make user namespaces")
	}
	cmd := exec.Command("unshare", "--map-root-user", "--mount", "sh", "-ec",
		"mount -t tmpfs none /sys/fs/cgroup; touch /sys/fs/cgroup/cgroup.type; unset MAKEFLAGS MAKELEVEL; "+command)
	cmd.Dir = "../.."
	out, err := cmd.CombinedOutput()
	require.Error(t, err, "%s", out)
	return string(out), cmd.ProcessState.ExitCode()
}

func TestMakeK8sRefusesAContainer(t *testing.T) {
	const reason = "The local Kubernetes cannot run here: it needs the root of the control groups, and sees only a container's part.\n"
	// A build that started all the same would complain about the preset.
	out, _ := inContainer(t, "make -j2 k8s BUILD=no-such-preset")
	require.True(t, strings.HasPrefix(out, reason), out)
	require.NotContains(t, out, "no-such-preset")
	require.Contains(t, out, commandsOf(t, "docs/deploy/kubernetes-install.md", "kind")[0])

	out, status := inContainer(t, "e2e/k8s/run /bin/true")
	require.Equal(t, reason, out)
	require.Equal(t, 77, status)
}

func TestMakePushRefusesBadSettings(t *testing.T) {
	for setting, message := range map[string]string{
		"REGISTRY=":                  "REGISTRY must be a host",
		"REGISTRY=team/kv":           "REGISTRY must be a host",
		"REGISTRY=https://localhost": "REGISTRY must be a host",
		"PLAIN_HTTP=no":              "PLAIN_HTTP must be 0 or 1",
	} {
		// Without archives, nothing could be sent even if a check were missing.
		out, err := exec.Command("make", "-C", "../..", "push", "IMAGES="+t.TempDir(), "REGISTRY=localhost", setting).CombinedOutput()
		require.Error(t, err, setting)
		require.Contains(t, string(out), message)
	}
}
