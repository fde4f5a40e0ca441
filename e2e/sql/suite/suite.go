// Package suite runs the scripts of TiDB's tests/integrationtest folder and compares their output with
// the recorded results, statement by statement.
package suite

import (
	"archive/zip"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// LeftOut are the scripts that name other hosts or servers.  They are never run.
var LeftOut = []string{"executor/explainfor", "executor/import_into", "executor/show", "executor/simple", "privilege/privileges"}

// Suite is an open tests/integrationtest folder.  Thread-safe.
type Suite struct {
	Names  []string // Of the scripts, like "executor/join".
	Config string   // For the TiDB that runs them, which also needs TZ=Asia/Shanghai.

	dir        string
	statistics *zip.ReadCloser
}

// Statement is the outcome of one statement.
type Statement struct {
	SQL       string
	Right     bool
	Got, Want string // Set only if it is not right.
}

// Result is the outcome of a script.
type Result struct {
	Statements []Statement
	Stopped    string // Why the script ended early, if it did.
}

// Open lists the scripts in dir.
func Open(dir string) (*Suite, error) {
	config, err := os.ReadFile(filepath.Join(dir, "config.toml"))
	if err != nil {
		return nil, err
	}
	s := &Suite{Config: string(config), dir: dir}
	err = fs.WalkDir(os.DirFS(filepath.Join(dir, "t")), ".", func(path string, _ fs.DirEntry, err error) error {
		if name, ok := strings.CutSuffix(path, ".test"); ok && !slices.Contains(LeftOut, name) {
			s.Names = append(s.Names, name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	s.statistics, err = zip.OpenReader(filepath.Join(dir, "s.zip"))
	return s, err
}

// Close releases the folder.
func (s *Suite) Close() error { return s.statistics.Close() }

// Run runs one of Names on the TiDB at addr.  It fails only if the script's files cannot be read.
func (s *Suite) Run(name, addr string) (Result, error) {
	script, err := os.ReadFile(filepath.Join(s.dir, "t", name+".test"))
	if err != nil {
		return Result{}, err
	}
	recorded, err := os.ReadFile(filepath.Join(s.dir, "r", name+".result"))
	if errors.Is(err, fs.ErrNotExist) {
		// The result with the new collations enabled.
		recorded, err = os.ReadFile(filepath.Join(s.dir, "r", name+"_enabled.result"))
	}
	if err != nil {
		return Result{}, err
	}
	commands := parse(string(script))
	outputs, err := s.execute(strings.ReplaceAll(name, "/", "__"), addr, commands)
	result := Result{Statements: compare(commands, outputs, string(recorded))}
	if err != nil {
		result.Stopped = err.Error()
	}
	return result, nil
}

// execute returns the output of each command up to the first that fails, and drops new databases.
func (s *Suite) execute(database, addr string, commands []command) ([]string, error) {
	admin, err := dial(addr, "root", "", "", s.statistics)
	if err != nil {
		return nil, err
	}
	defer admin.conn.Close()
	before, err := admin.query("show databases")
	if err != nil {
		return nil, err
	}
	if _, err := admin.query("create database if not exists `" + database + "`"); err != nil {
		return nil, err
	}
	in := &interpreter{addr: addr, files: s.statistics, clients: map[string]*client{},
		enabled: map[string]bool{"result_log": true}, next: map[string]string{}}
	var outputs []string
	err = in.connect("default", "root", "", database)
	for i := 0; i < len(commands) && err == nil; i++ {
		var output string
		if output, err = in.execute(commands[i]); err == nil {
			outputs = append(outputs, output)
		}
	}
	for _, c := range in.clients {
		c.conn.Close()
	}
	if err != nil {
		return outputs, err
	}
	after, err := admin.query("show databases")
	for _, row := range after.rows {
		if err == nil && !slices.ContainsFunc(before.rows, func(old []string) bool { return old[0] == row[0] }) {
			_, err = admin.query("drop database `" + strings.ReplaceAll(row[0], "`", "``") + "`")
		}
	}
	return outputs, err
}

// compare cuts the recorded text at the statements, which it echoes, and compares each piece.
func compare(commands []command, outputs []string, recorded string) []Statement {
	var printing []int
	for i, c := range commands {
		if c.directive == "" || c.directive == "echo" {
			printing = append(printing, i)
		}
	}
	var statements []Statement
	for k, i := range printing {
		echo, got, next := commands[i].text+"\n", "(not run)\n", ""
		if i < len(outputs) {
			got = outputs[i]
		}
		if k+1 < len(printing) {
			next = commands[printing[k+1]].text + "\n"
		}
		end := len(got)
		if next == "" {
			end = len(recorded)
		} else if !strings.HasPrefix(recorded, got+next) {
			// Without the next statement in sight, the cut stays where it is.
			from := min(len(echo)-1, len(recorded))
			if end = strings.Index(recorded[from:], "\n"+next) + 1; end > 0 {
				end += from
			}
		}
		s := Statement{SQL: commands[i].text, Right: got == recorded[:end]}
		if !s.Right {
			s.Got, s.Want = strings.TrimPrefix(got, echo), strings.TrimPrefix(recorded[:end], echo)
		}
		if recorded = recorded[end:]; commands[i].directive == "" {
			statements = append(statements, s)
		}
	}
	return statements
}
