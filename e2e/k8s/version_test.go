package k8s

import (
	"fmt"
	"os"
	"strings"
)

// version is that of this tree's charts and images.  No images exist for the two later ones.
var version, nextPatch, nextMinor = readVersions()

func readVersions() (current, nextPatch, nextMinor string) {
	text, err := os.ReadFile("../../VERSION")
	if err != nil {
		panic(err)
	}
	current = strings.TrimSpace(string(text))
	var major, minor, patch int
	if _, err := fmt.Sscanf(current, "%d.%d.%d", &major, &minor, &patch); err != nil {
		panic(fmt.Errorf("VERSION says %q: %w", current, err))
	}
	return current, fmt.Sprintf("%d.%d.%d", major, minor, patch+1), fmt.Sprintf("%d.%d.0", major, minor+1)
}
