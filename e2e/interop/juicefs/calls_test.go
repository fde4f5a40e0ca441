package juicefs

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"github.com/juicedata/juicefs/pkg/meta"
)

// answerCalls holds the dialogue that ../refusals_test.go describes, with the verbs of worker.call. Each answer
// counts the volume's files. JuiceFS turns most errors into EIO, and writes their text to standard error.
func answerCalls() {
	answers := os.Stdout
	os.Stdout = os.Stderr // client-go logs there.
	w := &worker{m: connect("volume"), model: tree{}}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); w.err = nil {
		verb, name, _ := strings.Cut(lines.Text(), " ")
		var files tree
		if w.call(verb, name); w.err == nil {
			files, w.err = readTree(w.m)
		}
		if w.err != nil {
			fmt.Fprintf(answers, "error %q\n", w.err)
		} else {
			fmt.Fprintln(answers, "ok", len(files))
		}
	}
}

func (w *worker) call(verb, name string) {
	switch verb {
	case "format":
		w.err = w.m.Init(&meta.Format{Name: "volume", BlockSize: 4096, DirStats: true}, false)
	case "mount":
		if _, w.err = w.m.Load(true); w.err == nil {
			w.err = w.m.NewSession(true)
		}
	case "create":
		w.create(name, 0o644)
		w.appendSlice(name, 4096)
	case "unlink":
		w.unlink(name)
	case "list":
	default:
		w.err = fmt.Errorf("unknown verb %s", verb)
	}
}
