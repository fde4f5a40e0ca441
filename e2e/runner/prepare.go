package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

func (g Group) preset() string { return cmp.Or(g.Preset, os.Getenv("BUILD"), "release") }

// shell makes a command with the variables that Group describes.
func (r *Runner) shell(ctx context.Context, g Group, script string) *exec.Cmd {
	out := filepath.Join(r.root, "build", g.preset())
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir = r.root
	cmd.Env = append(os.Environ(), "ROOT="+r.root, "OUT="+out, "BIN="+out+"/bin", "GO_BIN="+r.root+"/build/go",
		fmt.Sprint("JOBS=", r.cores))
	return cmd
}

// step runs a command of a group's preparation, with its output shown.
func (r *Runner) step(ctx context.Context, g Group, script string) error {
	cmd := r.shell(ctx, g, script)
	cmd.Stdout, cmd.Stderr = r.out, r.out
	// Without a deadline it stays in the terminal's process group, where sudo can ask for a password.
	if _, limited := ctx.Deadline(); limited {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%.100s: %w", script, err)
	}
	return nil
}

// prepare installs and builds what a group needs, and returns its selected suites.
func (r *Runner) prepare(ctx context.Context, g Group) ([]Suite, error) {
	if len(g.Debian) > 0 {
		// An interrupted dpkg would leave the system in need of repair.
		if err := r.step(context.WithoutCancel(ctx), g, "e2e/setup/install-packages "+quote(g.Debian...)); err != nil {
			return nil, err
		}
	}
	suites, err := r.compile(ctx, g)
	if err != nil {
		return nil, err
	}
	suites = append(divide(suites, g.UnitParts), r.selected(g.Suites)...)
	for _, script := range append(r.goBuilds(g, suites), g.Prepare...) {
		if err := r.step(ctx, g, script); err != nil {
			return nil, err
		}
	}
	return suites, nil
}

// divide uses GoogleTest's sharding.
func divide(unitTests []Suite, parts int) (divided []Suite) {
	if parts < 2 {
		return unitTests
	}
	for _, whole := range unitTests {
		for i := range parts {
			part := whole
			part.Name = fmt.Sprint(whole.Name, "-", i+1)
			part.Command = fmt.Sprintf("export GTEST_TOTAL_SHARDS=%d GTEST_SHARD_INDEX=%d; %s", parts, i, whole.Command)
			divided = append(divided, part)
		}
	}
	return divided
}

func (r *Runner) selected(suites []Suite) []Suite {
	return slices.DeleteFunc(slices.Clone(suites), func(s Suite) bool { return !r.only.MatchString(s.Name) })
}

// compile builds a group's C++ targets, and returns its unit tests.
func (r *Runner) compile(ctx context.Context, g Group) ([]Suite, error) {
	build := "cmake/build " + quote(g.preset())
	targets := slices.Clone(g.Targets)
	if g.Unit != "" {
		if err := r.step(ctx, g, build); err != nil {
			return nil, err
		}
		tests, err := r.unitTests(ctx, g)
		if err != nil {
			return nil, err
		}
		for _, test := range tests {
			targets = append(targets, test.Name)
		}
	}
	if len(targets) == 0 {
		return nil, nil
	}
	if err := r.step(ctx, g, build+" "+quote(targets...)); err != nil || g.Unit == "" {
		return nil, err
	}
	return r.unitTests(ctx, g) // ctest reports a command only once its program exists.
}

// unitTests asks ctest for the entries that a group selects.
func (r *Runner) unitTests(ctx context.Context, g Group) ([]Suite, error) {
	var listing struct {
		Tests []struct {
			Name       string
			Command    []string
			Properties []struct {
				Name  string
				Value any
			}
		}
	}
	text, err := r.shell(ctx, g, `cd "$OUT" && ctest --show-only=json-v1`).Output()
	if err == nil {
		err = json.Unmarshal(text, &listing)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the unit tests: %w", err)
	}
	var suites []Suite
	for _, test := range listing.Tests {
		if !regexp.MustCompile(g.Unit).MatchString(test.Name) {
			continue
		}
		suite := Suite{Name: test.Name, Load: Core}
		env, err := r.presetEnvironment(g.preset())
		if err != nil {
			return nil, err
		}
		for _, property := range test.Properties {
			switch property.Name {
			case "TIMEOUT":
				suite.Timeout = time.Duration(property.Value.(float64)) * time.Second
			case "ENVIRONMENT":
				for _, variable := range property.Value.([]any) {
					env = append(env, variable.(string))
				}
			}
		}
		if suite.Command = `cd "$ROOT" && exec env ` + quote(append(env, test.Command...)...); len(test.Command) == 0 {
			suite.Command = "echo the program was not built; exit 1"
		}
		suites = append(suites, suite)
	}
	return r.selected(suites), nil
}

// presetEnvironment returns the variables of a test preset, which hold the sanitizers' options.
func (r *Runner) presetEnvironment(name string) (env []string, err error) {
	var file struct {
		TestPresets []struct {
			Name        string
			Environment map[string]string
		}
	}
	text, err := os.ReadFile(filepath.Join(r.root, "CMakePresets.json"))
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	for _, preset := range file.TestPresets {
		if preset.Name == name {
			for key, value := range preset.Environment {
				env = append(env, key+"="+strings.ReplaceAll(value, "${sourceDir}", r.root))
			}
		}
	}
	return env, err
}

// goBuilds returns the commands that compile each Go program and test binary once.
func (r *Runner) goBuilds(g Group, suites []Suite) []string {
	programs, packages := slices.Clone(g.GoPrograms), slices.Clone(g.GoTests)
	var commands []string
	for _, s := range suites {
		packages = append(packages, s.packages()...)
		if s.Cluster != "" {
			programs = append(programs, "process/with-cluster")
		}
	}
	// Debug information would double the time of each link; stack traces do not need it.
	for _, pkg := range slices.Compact(slices.Sorted(slices.Values(programs))) {
		commands = append(commands, fmt.Sprintf(`go build -C e2e/%s -ldflags=-w -o "$GO_BIN/%s"`, pkg, path.Base(pkg)))
	}
	for _, pkg := range slices.Compact(slices.Sorted(slices.Values(packages))) {
		tags, _ := os.ReadFile(filepath.Join(r.root, "e2e", pkg, "build-tags")) // Most have none.
		commands = append(commands, fmt.Sprintf("go test -C e2e/%s -c -vet=off -ldflags=-w -tags=%s -o %s",
			pkg, strings.Join(strings.Fields(string(tags)), ","), testBinary(pkg)))
	}
	if len(commands) > 0 {
		fmt.Fprintf(r.out, "Building %d Go programs ...\n", len(commands))
	}
	return commands
}
