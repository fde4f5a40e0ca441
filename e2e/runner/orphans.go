package main

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	goTest      = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)
	cppTest     = regexp.MustCompile(`(?m)^(?:TYPED_)?TEST(?:_[FP])?\(([^)]*)\)`)
	cmakeTarget = regexp.MustCompile(`(?m)^ *(tikv_test|tikv_binary|add_test)\(NAME ([\w-]+)([^)]*)\)`)
)

// findOrphans returns a finding for each test among files that no group runs, and for each part of a suite's
// pattern that matches no test.
func findOrphans(tree fs.FS, files []string, groups []Group) (findings []string) {
	var suites []Suite
	for _, g := range groups {
		suites = append(suites, g.Suites...)
	}
	texts := map[string]string{}
	for _, file := range files {
		if ext := path.Ext(file); slices.Contains([]string{".go", ".cc", ".py", ".txt"}, ext) {
			if text, err := fs.ReadFile(tree, file); err == nil { // Git still lists a deleted file.
				texts[file] = string(text)
			}
		}
	}
	for file := range texts {
		runs := func(s Suite) bool { return strings.Contains(s.Command, strings.TrimPrefix(file, "e2e/")) }
		if strings.HasSuffix(file, "_test.py") && !slices.ContainsFunc(suites, runs) {
			findings = append(findings, file+": no suite runs it")
		}
	}
	return slices.Sorted(slices.Values(slices.Concat(findings, goOrphans(texts, suites), cppOrphans(texts, groups))))
}

func goOrphans(texts map[string]string, suites []Suite) (findings []string) {
	testsOf := map[string][]string{}
	for file, text := range texts {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		pkg := strings.TrimPrefix(path.Dir(file), "e2e/")
		for _, match := range goTest.FindAllStringSubmatch(text, -1) {
			test := match[1]
			testsOf[pkg] = append(testsOf[pkg], test)
			runs := func(s Suite) bool { return slices.Contains(s.packages(), pkg) && s.selects(test) }
			if !slices.ContainsFunc(suites, runs) && !slices.Contains(manualTools, pkg+"."+test) {
				findings = append(findings, fmt.Sprintf("%s: no suite runs %s", file, test))
			}
		}
	}
	for _, s := range suites {
		if s.Packages == "" {
			continue
		}
		for pattern := range strings.SplitSeq(s.Run, "|") {
			matches := func(pkg string) bool { return slices.ContainsFunc(testsOf[pkg], Suite{Run: pattern}.selects) }
			if !slices.ContainsFunc(s.packages(), matches) {
				findings = append(findings, fmt.Sprintf("suite %s: %q matches no test", s.Name, pattern))
			}
		}
	}
	return findings
}

// cppOrphans counts only groups of the default preset, because the sanitizers leave cases out.
func cppOrphans(texts map[string]string, groups []Group) (findings []string) {
	built := map[string]bool{}
	for file, text := range texts {
		if path.Base(file) != "CMakeLists.txt" {
			continue
		}
		for _, match := range cmakeTarget.FindAllStringSubmatch(text, -1) {
			isEntry, target := match[1] != "tikv_binary", match[2]
			runs := slices.ContainsFunc(groups, func(g Group) bool {
				if isEntry {
					return g.Preset == "" && g.Unit != "" && regexp.MustCompile(g.Unit).MatchString(target)
				}
				return slices.Contains(g.Targets, target)
			})
			if isEntry && !runs {
				findings = append(findings, fmt.Sprintf("%s: no group runs %s", file, target))
			}
			for source := range strings.FieldsSeq(match[3]) {
				if runs || isEntry {
					built[path.Join(path.Dir(file), source)] = true
				}
			}
		}
	}
	for file, text := range texts {
		tests := cppTest.FindAllString(text, -1)
		if path.Ext(file) != ".cc" || len(tests) == 0 {
			continue
		}
		if !built[file] {
			findings = append(findings, file+": is in no program that a group runs")
		}
		for _, test := range tests {
			if strings.Contains(test, "DISABLED_") {
				findings = append(findings, fmt.Sprintf("%s: %s is disabled", file, test))
			}
		}
	}
	return findings
}
