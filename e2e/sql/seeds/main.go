// Seeds writes each recorded request into a file of its own, as starting inputs for a fuzzer.
//
//	go run ./seeds [-plans] FOLDER
package main

import (
	"crypto/sha1"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"e2e/sql/recording"
)

func main() {
	from := flag.String("from", filepath.Join("recording", recording.File), "the recording")
	plans := flag.Bool("plans", false, "write the tipb.DAGRequest alone, not the coprocessor.Request around it")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: seeds [-from FILE] [-plans] FOLDER")
	}
	if err := write(*from, flag.Arg(0), *plans); err != nil {
		log.Fatal(err)
	}
}

func write(from, folder string, plans bool) error {
	recorded, err := recording.Read(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	for _, c := range recorded.Cases {
		content := c.Request
		if plans {
			request, err := c.Decode()
			if err != nil {
				return err
			}
			content = request.Data
		}
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("%x", sha1.Sum(content))), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}
