package released

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// release is one entry of releases.json.
type release struct {
	Version      string            `json:"version"`
	Commit       string            `json:"commit"`
	Format       int               `json:"format"`
	BackupFormat int               `json:"backup_format"`
	CRDs         map[string]string `json:"crds"` // SHA-256 by file name.
}

// TestVersionFollowsFormats fails if a format or a CRD has changed while VERSION has not.
func TestVersionFollowsFormats(t *testing.T) {
	last, tree := readLastRelease(t), describeTree(t)
	entry, err := json.MarshalIndent(tree, "", "  ")
	require.NoError(t, err)
	t.Logf("this tree's entry for releases.json:\n%s", entry)
	require.Contains(t, []int{last.Format, last.Format + 1}, tree.Format, "a release adds at most one format")
	require.DirExists(t, fmt.Sprintf("testdata/format-%d", tree.Format), "every format needs a sample")
	if tree.Version == last.Version {
		tree.Commit = last.Commit
		require.Equal(t, last, tree, "%s is released: raise the number in VERSION", last.Version)
	}
}

func readReleases(t *testing.T) (releases []release) {
	require.NoError(t, json.Unmarshal(readSource(t, "e2e/released/releases.json"), &releases))
	require.NotEmpty(t, releases)
	for _, r := range releases {
		require.Regexp(t, "^[0-9a-f]{40}$", r.Commit)
	}
	return releases
}

func readLastRelease(t *testing.T) release {
	releases := readReleases(t)
	return releases[len(releases)-1]
}

func describeTree(t *testing.T) release {
	tree := release{Version: strings.TrimSpace(string(readSource(t, "VERSION"))), Format: currentFormat(t),
		BackupFormat: readConstant(t, "backup/repository/manifest.h", "kBackupFormat"), CRDs: map[string]string{}}
	const folder = "charts/tikv-operator/files/crds"
	files, err := os.ReadDir(filepath.Join(sourceRoot, folder))
	require.NoError(t, err)
	for _, file := range files {
		tree.CRDs[file.Name()] = fmt.Sprintf("%x", sha256.Sum256(readSource(t, filepath.Join(folder, file.Name()))))
	}
	return tree
}

// legacyFormat is that of release 0.1.0, whose servers know of no cluster format.
const legacyFormat = 7

// oldFormat is that of the programs in -old-bin.
func oldFormat(t *testing.T) int {
	if *oldCommit == "" {
		return readLastRelease(t).Format
	}
	releases := readReleases(t)
	at := slices.IndexFunc(releases, func(r release) bool { return strings.HasPrefix(r.Commit, *oldCommit) })
	require.NotEqual(t, -1, at, "releases.json has no commit %s", *oldCommit)
	return releases[at].Format
}

func currentFormat(t *testing.T) int {
	return readConstant(t, "lib/base/cluster_format.h", "kCurrentFormat")
}

func readConstant(t *testing.T, path, name string) int {
	match := regexp.MustCompile(name + ` = (\d+);`).FindSubmatch(readSource(t, path))
	require.NotNil(t, match, "%s does not define %s", path, name)
	value, err := strconv.Atoi(string(match[1]))
	require.NoError(t, err)
	return value
}

const sourceRoot = "../.."

func readSource(t *testing.T, path string) []byte {
	text, err := os.ReadFile(filepath.Join(sourceRoot, path))
	require.NoError(t, err)
	return text
}
