package agenttest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// ImagePath returns where the test finds a file of the image.
func (l *Lab) ImagePath(inside string) string { return filepath.Join(l.root, inside) }

// Shortcut writes a script that runs a command in the lab with further arguments, for as long as the test runs.
func (l *Lab) Shortcut(path string, command ...string) {
	script := "#!/bin/sh\nexec nsenter --net=" + strings.Replace(l.namespace, "self", strconv.Itoa(os.Getpid()), 1)
	for _, word := range command {
		script += " '" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	must(l.t, os.WriteFile(path, []byte(script+` "$@"`+"\n"), 0o700))
}

// Shortcut writes a script that runs its arguments in the machine.
func (m *Machine) Shortcut(path string) {
	m.lab.Shortcut(path, filepath.Join(m.lab.scripts, "machine.sh"), "exec", m.dir)
}
