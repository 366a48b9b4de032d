package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
)

// runKey is `hcpd key export FILE`. It works while hcpd is running.
func runKey(args, environ []string, stdout, stderr io.Writer) error {
	if len(args) < 2 || args[0] != "export" || args[1] == "" || args[1] != "-" && strings.HasPrefix(args[1], "-") {
		return usageError{errors.New("usage: hcpd key export FILE [flags]; the FILE - is standard output")}
	}
	cfg, err := load(args[2:], environ, stderr, "config")
	if err != nil {
		return err
	}
	if cfg.Vault.Address != "" {
		return hcp.Errorf(hcp.CodeConflict, "key_in_vault", "the master key is in Vault, which does not give it away").WithHint("back up Vault")
	}
	p := &plane{cfg: cfg}
	key, err := p.openKeyFile(false)
	if err != nil {
		return err
	}
	content, err := key.Export()
	if err != nil {
		return err
	}
	if _, err := os.Stat(cfg.Data); err != nil {
		return usageError{fmt.Errorf("cannot use the data directory: %w; give --config or --data as for hcpd", err)}
	}
	if args[1] == "-" {
		_, err = stdout.Write(content)
	} else {
		err = writeExport(args[1], cfg.Data, content)
	}
	if err != nil {
		return err
	}
	if err := selfbackup.NoteExport(cfg.Data, key.ID()); err != nil {
		return fmt.Errorf("the key was exported, but hcpd cannot be told: %w", err)
	}
	_, err = fmt.Fprint(stderr, "Exported the master key. Keep it away from this server and from the backups, such as in a safe.\n"+
		"Export it again after each hcpctl system rotate-key.\n")
	return err
}

func writeExport(path, dataDir string, content []byte) error {
	if isBelow(filepath.Dir(path), dataDir) {
		return usageError{fmt.Errorf("%s would be lost with the data directory; choose another place", path)}
	}
	err := atomicfile.CreateInPlace(path, content)
	if errors.Is(err, fs.ErrExist) {
		return hcp.Errorf(hcp.CodeConflict, "key_exists", "%s already exists", path).
			WithHint("choose another file name; older backups may need the key that it has")
	}
	if err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "unwritable", "%s cannot be written", path).
			WithHint("choose a file in an existing directory that this user can write to").WithCause(err)
	}
	return nil
}

// isBelow reports whether a directory is another one or inside it, whatever links lead there.
func isBelow(dir, other string) bool {
	resolve := func(path string) string {
		path, _ = filepath.Abs(path)
		path, _ = filepath.EvalSymlinks(path)
		return path // It is empty after an error.
	}
	rel, err := filepath.Rel(resolve(other), resolve(dir))
	return err == nil && filepath.IsLocal(rel)
}
