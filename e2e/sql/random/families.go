// Package random generates tables and SQL expressions from a seed and from the family files, which
// ../README.md describes.
package random

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Pool is a named set of SQL literals, and of the column types that hold them.
type Pool struct {
	Name      string
	Family    string
	Types     []string // None: the values are only used as constants.
	constants []string // Each turns a literal, "?", into a constant of the right type.
	values    []string
	edges     []string
}

// Template is a SQL expression with placeholders, meant to reach one signature.
type Template struct {
	Signature string
	Family    string
	result    string // The pool whose placeholders it can fill.
	sql       string
}

// Families is the content of the family files.
type Families struct {
	Pools       []*Pool
	Templates   []Template
	Unreachable map[string]string // Why no SQL makes TiDB send a signature.
	Inexact     map[string]bool   // Signatures whose last digits depend on the math library.
	Known       []*regexp.Regexp  // Accepted differences.
	aliases     map[string][]string
}

// Load reads every .txt file in dir.
func Load(dir string) (*Families, error) {
	f := &Families{Unreachable: map[string]string{}, Inexact: map[string]bool{}, aliases: map[string][]string{}}
	paths, _ := filepath.Glob(filepath.Join(dir, "*.txt"))
	if len(paths) == 0 {
		return nil, fmt.Errorf("no family files in %s", dir)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(text), "\n") {
			if err := f.parse(strings.TrimSuffix(filepath.Base(path), ".txt"), strings.TrimSpace(line)); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", path, i+1, err)
			}
		}
	}
	return f, f.checkPlaceholders()
}

func (f *Families) parse(family, line string) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	head, body, found := strings.Cut(line, ":")
	words, body := strings.Fields(head), strings.TrimSpace(body)
	if !found || len(words) == 0 {
		return fmt.Errorf("expected KEYWORD: in %q", line)
	}
	var list []string
	if body != "" {
		list = strings.Split(body, " | ")
	}
	switch keyword := words[0]; {
	case keyword == "values" || keyword == "edges" || keyword == "constants":
		if len(f.Pools) == 0 {
			return fmt.Errorf("%s outside a pool", keyword)
		}
		p := f.Pools[len(f.Pools)-1]
		field := map[string]*[]string{"values": &p.values, "edges": &p.edges, "constants": &p.constants}[keyword]
		*field = append(*field, list...)
	case keyword == "known":
		pattern, err := regexp.Compile(body)
		f.Known = append(f.Known, pattern)
		return err
	case keyword == "unreachable":
		for _, signature := range words[1:] {
			f.Unreachable[signature] = body
		}
	case keyword == "inexact":
		for _, signature := range words[1:] {
			f.Inexact[signature] = true
		}
	case len(words) != 2:
		return fmt.Errorf("expected two words before the colon in %q", line)
	case keyword == "pool":
		if f.pool(words[1]) != nil {
			return fmt.Errorf("pool %s is defined twice", words[1])
		}
		f.Pools = append(f.Pools, &Pool{Name: words[1], Family: family, Types: list})
	case keyword == "alias":
		f.aliases[words[1]] = list
	default:
		f.Templates = append(f.Templates, Template{Signature: keyword, Family: family, result: words[1], sql: body})
	}
	return nil
}

func (f *Families) pool(name string) *Pool {
	if i := slices.IndexFunc(f.Pools, func(p *Pool) bool { return p.Name == name }); i >= 0 {
		return f.Pools[i]
	}
	return nil
}

func (f *Families) checkPlaceholders() error {
	var names []string
	for _, t := range f.Templates {
		for _, match := range placeholder.FindAllStringSubmatch(t.sql, -1) {
			names = append(names, strings.Split(match[1], "|")...)
		}
	}
	for _, list := range f.aliases {
		names = append(names, list...)
	}
	for _, name := range names {
		poolName, number := splitTypeNumber(name)
		if p := f.pool(poolName); f.aliases[name] == nil && (p == nil || number > len(p.Types) || len(p.values) == 0) {
			return fmt.Errorf("{%s} names no pool, column type or alias", name)
		}
	}
	return nil
}

// Signatures lists, in order and once each, the signatures that have a template.
func Signatures(templates []Template) []string {
	var names []string
	for _, t := range templates {
		names = append(names, t.Signature)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
