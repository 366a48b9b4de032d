package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// hypervisors are the drivers that hcpd links, but runs only for a cluster of their kind.
var hypervisors = []string{"hyperv", "libvirt", "proxmox", "vsphere"}

// commonInputs are those of every suite: the modules, and the code that starts tests and reads their results. What
// suites.go says about a suite is hashed separately.
var commonInputs = []string{
	"go.mod", "go.sum", "deploy/ci/lib.sh", "deploy/ci/runner.sh",
	"internal/dev/gate/events.go", "internal/dev/gate/execute.go", "internal/dev/gate/programs.go", "internal/dev/gate/runner.go",
}

// fingerprint identifies everything that a suite's result depends on.
type fingerprint struct {
	hash     string
	files    []string // whose content is hashed; sorted, and relative to the repository
	modified string   // the times of the files and of the last checkout, which reveal a change that was undone
	missing  []string // optional tools that are not installed
}

// fingerprint hashes the files as they are on disk, so a recorded pass never matches an uncommitted change.
func (l *layout) fingerprint(ctx context.Context, s suite) (fingerprint, error) {
	files, pages, filesErr := l.inputFiles(ctx, s)
	versions, missing, versionsErr := toolVersions(ctx, l.root, s.Tools)
	head, headErr := output(ctx, l.root, "git", "rev-parse", "--path-format=absolute", "--git-path", "HEAD")
	checkout, checkoutErr := os.Stat(strings.TrimSuffix(head, "\n"))
	definition, definitionErr := json.Marshal([]any{s, s.goTestFlags(), l.selections(s), versions})
	if err := errors.Join(filesErr, versionsErr, headErr, checkoutErr, definitionErr); err != nil {
		return fingerprint{}, err
	}

	sum := sha256.New()
	sum.Write(definition)
	times := []time.Time{checkout.ModTime()}
	for i, file := range slices.Concat(files, pages) {
		info, err := os.Stat(filepath.Join(l.root, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var content []byte
		if err == nil && i < len(files) {
			content, err = readInput(filepath.Join(l.root, file), info)
			times = append(times, info.ModTime())
		}
		if err != nil {
			return fingerprint{}, err
		}
		sum.Write(fmt.Appendf(nil, "%q %t %x\n", file, info.Mode()&0o100 != 0, sha256.Sum256(content)))
	}
	return fingerprint{hash: fmt.Sprintf("%x", sum.Sum(nil)), files: files, modified: fmt.Sprint(times), missing: missing}, nil
}

// readInput returns the content of a file, or the target of a link to a directory, whose files are inputs of their own.
func readInput(file string, info fs.FileInfo) ([]byte, error) {
	if !info.IsDir() {
		return os.ReadFile(file)
	}
	target, err := os.Readlink(file)
	return []byte(target), err
}

// toolVersions describes the machine. HCPTEST_PACKAGES, one of the settings, has the versions of the Debian packages.
func toolVersions(ctx context.Context, root string, tools []string) (versions string, missing []string, err error) {
	commands := [][]string{
		{"uname", "-snrm"},
		{"go", "env", "GOVERSION", "GOFLAGS", "GOEXPERIMENT", "GOOS", "GOARCH", "GOAMD64", "CGO_ENABLED"},
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			missing = append(missing, tool)
			continue
		}
		commands = append(commands, []string{tool, "--version"})
	}
	lines := slices.DeleteFunc(os.Environ(), func(variable string) bool { return !isSetting(variable) })
	slices.Sort(lines)
	for _, args := range commands {
		out, err := output(ctx, root, args...)
		if err != nil {
			return "", nil, err
		}
		lines = append(lines, out)
	}
	return strings.Join(lines, "\n"), missing, nil
}

// isSetting reports whether an environment variable can change what tests do. HCP_REQUIRE_* only turns skips into failures.
func isSetting(variable string) bool {
	has := func(prefix string) bool { return strings.HasPrefix(variable, prefix) }
	return slices.ContainsFunc([]string{"HCP_", "HCPTEST_", "RAPID_", "GORACE=", "GODEBUG="}, has) && !has("HCP_REQUIRE_")
}

// inputFiles lists the sources of a suite's tests and programs, their test data, and the files that the suite names.
// Of pages, only the names count.
func (l *layout) inputFiles(ctx context.Context, s suite) (files, pages []string, err error) {
	var tested []string
	built, paths := slices.Clone(s.Builds), slices.Clone(s.Inputs)
	for _, selected := range l.selections(s) {
		tested = append(tested, selected.Dir)
		paths = append(paths, ":(glob)"+selected.Dir+"/*", selected.Dir+"/testdata")
	}
	for _, p := range s.Programs {
		paths = append(paths, p.Inputs...)
		if p.Package != "" {
			built = append(built, p.Package)
		}
	}
	testSources, testErr := goSources(ctx, l.root, tested, "-test")
	programSources, programErr := goSources(ctx, l.root, built)
	named, namedErr := gitFiles(ctx, l.root, append(paths, commonInputs...)...)
	for _, file := range slices.Concat(testSources, programSources) {
		if isServedPage(file) {
			pages = append(pages, file)
		} else {
			files = append(files, file)
		}
	}
	for _, file := range named {
		if isCopiedPage(file) {
			pages = append(pages, file)
		} else {
			files = append(files, file)
		}
	}
	return s.withoutOtherDrivers(files), s.withoutOtherDrivers(pages), errors.Join(testErr, programErr, namedErr)
}

// isServedPage reports whether an embedded file is a part of the manual, which make test checks for every change.
func isServedPage(file string) bool { return within(file, "docs") && path.Ext(file) != ".go" }

// isCopiedPage reports whether a file is documentation that packages copy without reading it.
func isCopiedPage(file string) bool {
	return within(file, "docs/man") || path.Ext(file) == ".md" && !within(file, "docs") && !strings.Contains(file, "/testdata/")
}

// withoutOtherDrivers removes the files of the hypervisors that the suite does not use, and sorts the rest.
func (s suite) withoutOtherDrivers(files []string) []string {
	files = slices.DeleteFunc(files, func(file string) bool {
		return slices.ContainsFunc(hypervisors, func(driver string) bool {
			return within(file, "drivers/"+driver) && !slices.Contains(s.Drivers, driver)
		})
	})
	slices.Sort(files)
	return slices.Compact(files)
}

// goSources lists the files of the repository that are compiled for the packages in dirs. Other modules are
// represented by go.mod and go.sum.
func goSources(ctx context.Context, root string, dirs []string, flags ...string) ([]string, error) {
	const format = `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}` +
		`{{range .IgnoredGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{range .SFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	var files []string
	for module, packages := range byModule(root, dirs) {
		out, err := output(ctx, filepath.Join(root, module), slices.Concat([]string{"go", "list", "-deps", "-f", format}, flags, packages)...)
		if err != nil {
			return nil, err
		}
		files = append(files, path.Join(module, "go.mod"), path.Join(module, "go.sum"))
		for file := range strings.SplitSeq(out, "\n") {
			// The main file of a test binary is generated, and has an absolute path of its own.
			if relative, ok := strings.CutPrefix(file, root+"/"); ok && !strings.Contains(relative, "//") {
				files = append(files, relative)
			}
		}
	}
	return files, nil
}

// gitFiles lists the files that match the pathspecs, whether tracked or not, unless git ignores them.
func gitFiles(ctx context.Context, root string, pathspecs ...string) ([]string, error) {
	list := []string{"git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"}
	out, err := output(ctx, root, append(list, pathspecs...)...)
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 }), err
}
