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

// fingerprint identifies everything that a suite's result depends on.
type fingerprint struct {
	hash     string
	files    []string  // sorted, relative to the repository
	modified time.Time // of the newest file, which reveals an edit that was undone
	missing  []string  // optional tools that are not installed
}

// fingerprint hashes the files as they are on disk, so a recorded pass never matches an uncommitted change.
func (l *layout) fingerprint(ctx context.Context, s suite) (fingerprint, error) {
	var f fingerprint
	sum := sha256.New()
	definition, err := json.Marshal([]any{s, s.goTestFlags(), l.selections(s)})
	if err != nil {
		return f, err
	}
	versions, missing, err := toolVersions(ctx, l.root, s.Tools)
	if err != nil {
		return f, err
	}
	f.missing = missing
	sum.Write(append(definition, versions...))

	if f.files, err = l.inputFiles(ctx, s); err != nil {
		return f, err
	}
	for _, file := range f.files {
		info, err := os.Stat(filepath.Join(l.root, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		content, readErr := os.ReadFile(filepath.Join(l.root, file))
		if err := errors.Join(err, readErr); err != nil {
			return f, err
		}
		sum.Write(fmt.Appendf(nil, "%q %t %x\n", file, info.Mode()&0o100 != 0, sha256.Sum256(content)))
		if info.ModTime().After(f.modified) {
			f.modified = info.ModTime()
		}
	}
	f.hash = fmt.Sprintf("%x", sum.Sum(nil))
	return f, nil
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
func (l *layout) inputFiles(ctx context.Context, s suite) ([]string, error) {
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
	named, namedErr := gitFiles(ctx, l.root, append(paths, "go.mod", "go.sum")...)
	named = slices.DeleteFunc(named, func(file string) bool { return path.Ext(file) == ".md" && !within(file, "docs") })

	files := slices.DeleteFunc(slices.Concat(testSources, programSources, named), func(file string) bool {
		return slices.ContainsFunc(hypervisors, func(driver string) bool {
			return within(file, "drivers/"+driver) && !slices.Contains(s.Drivers, driver)
		})
	})
	slices.Sort(files)
	return slices.Compact(files), errors.Join(testErr, programErr, namedErr)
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
