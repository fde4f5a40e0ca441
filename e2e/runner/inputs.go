package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// graph is what Ninja and Go know about the checkout.  All paths are relative to its root.
type graph struct {
	root, build string
	targets     []string
	compiled    map[string]bool     // folders that have a target with sources
	imports     map[string][]string // by the folders of e2e's packages, tests included
}

// inputs is what a group depends on.
type inputs struct {
	*graph
	folders map[string]bool // of its C++ targets and Go packages
	text    string          // its commands and tests, which name the pages and scripts that they use
}

var (
	// Outside the folders of targets, such a file may concern any of them.
	buildFile = regexp.MustCompile(`\.(h|cc|proto|cmake)$|(^|/)CMake[^/]*$|^(VERSION|Makefile|deps.txt|e2e/go.mod)$|^cmake/`)
	phonyLine = regexp.MustCompile(`(?m)^([\w-]+): phony$`)
)

func loadGraph(root, preset string) (*graph, error) {
	g := &graph{root: root, build: filepath.Join(root, "build", preset), imports: map[string][]string{}}
	lines, err := outputLines("ninja", "-C", g.build, "-t", "targets", "all")
	if err != nil {
		return nil, err
	}
	g.compiled = objectFolders(lines)
	for _, match := range phonyLine.FindAllStringSubmatch(strings.Join(lines, "\n"), -1) {
		g.targets = append(g.targets, match[1])
	}
	lines, err = outputLines("go", "list", "-C", filepath.Join(root, "e2e"), "-e", "-f",
		`{{.ImportPath}} {{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`, "./...")
	for _, line := range lines {
		pkg, imports, _ := strings.Cut(line, " ")
		g.imports[pkg] = words(imports)
	}
	return g, err
}

func objectFolders(files []string) map[string]bool {
	folders := map[string]bool{}
	for _, file := range files {
		if folder, rest, found := strings.Cut(file, "/CMakeFiles/"); found && strings.Contains(rest, ".dir/") {
			folders[folder] = true
		}
	}
	return folders
}

func (g *graph) targetsOf(group Group) []string {
	wanted := group.Targets
	if len(wanted) == 0 && group.Unit == "" { // It builds the images.
		wanted = allPrograms
	}
	unit := regexp.MustCompile(group.Unit)
	return slices.DeleteFunc(slices.Clone(g.targets), func(name string) bool {
		return !slices.Contains(wanted, name) && (group.Unit == "" || !unit.MatchString(name))
	})
}

func (g *graph) inputsOf(group Group) (inputs, error) {
	files, err := outputLines(append([]string{"ninja", "-C", g.build, "-t", "inputs"}, g.targetsOf(group)...)...)
	if err != nil {
		return inputs{}, err
	}
	in := inputs{g, objectFolders(files), fmt.Sprint(group.Debian, group.Prepare, group.Suites)}
	packages := slices.Concat(group.GoPrograms, group.GoTests)
	for _, s := range group.Suites {
		packages = append(packages, s.packages()...)
		for _, word := range words(s.Command) {
			in.addText(path.Join("e2e", word))
		}
	}
	for _, pkg := range slices.Compact(slices.Sorted(slices.Values(packages))) {
		in.addPackage("e2e/" + pkg)
		in.addText("e2e/" + pkg + "/*test*")
	}
	return in, nil
}

func (in *inputs) addPackage(pkg string) {
	if !strings.HasPrefix(pkg, "e2e/") || in.folders[pkg] {
		return
	}
	in.folders[pkg] = true
	for _, imported := range in.imports[pkg] {
		in.addPackage(imported)
	}
}

// addText takes any word of a command.  One that names a folder stands for the Python scripts in it.
func (in *inputs) addText(pattern string) {
	files, _ := filepath.Glob(filepath.Join(in.root, pattern))
	scripts, _ := filepath.Glob(filepath.Join(in.root, pattern, "*.py"))
	for _, file := range append(files, scripts...) {
		if text, err := os.ReadFile(file); err == nil {
			in.text += string(text)
		}
	}
}

// include says whether a change of the file may change the group's result.
func (in inputs) include(file string) bool {
	for folder := path.Dir(file); folder != "." && path.Ext(file) != ".md"; folder = path.Dir(folder) {
		if _, isGo := in.imports[folder]; isGo || in.compiled[folder] || in.folders[folder] {
			return in.folders[folder] || in.names(file)
		}
	}
	return buildFile.MatchString(file) || in.names(file)
}

// names looks for the file, or for a folder of it as a whole.  Tests often leave out the top folder.
func (in inputs) names(file string) bool {
	_, below, _ := strings.Cut(file, "/")
	if strings.Contains(in.text, file) || strings.Contains(below, "/") && strings.Contains(in.text, below) {
		return true
	}
	for folder := path.Dir(file); folder != "." && folder != "e2e" && folder != "docs"; folder = path.Dir(folder) {
		for _, form := range []string{folder + "/*", "../" + folder + `"`, "../" + folder + `/"`} {
			if strings.Contains(in.text, form) {
				return true
			}
		}
		if strings.Contains(folder, "/") && strings.Contains(in.text, " "+folder+" ") {
			return true
		}
	}
	return false
}
