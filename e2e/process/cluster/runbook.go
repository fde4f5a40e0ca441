package cluster

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n *(.*?)```")

// Commands returns the shell blocks in one chapter of a Markdown page, for a test to follow.
func Commands(page, chapter string) (blocks []string, err error) {
	text, err := os.ReadFile(page)
	_, part, _ := strings.Cut(string(text), "\n## "+chapter+"\n")
	part, _, _ = strings.Cut(part, "\n## ")
	for _, match := range shellBlock.FindAllStringSubmatch(part, -1) {
		blocks = append(blocks, match[1])
	}
	if err == nil && len(blocks) == 0 {
		err = fmt.Errorf("%s has no commands under %q", page, chapter)
	}
	return blocks, err
}
