package command

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// ConfigPath is --config, HCP_CONFIG, or the user's configuration folder.
func (a *App) ConfigPath() (string, error) {
	if a.Global.Config != "" {
		return a.Global.Config, nil
	}
	if p := a.Env[EnvConfig]; p != "" {
		return p, nil
	}
	if dir := a.Env["XDG_CONFIG_HOME"]; filepath.IsAbs(dir) {
		return filepath.Join(dir, "hcp", "config.yaml"), nil
	}
	switch home := a.Env["HOME"]; {
	case runtime.GOOS == "windows" && a.Env["APPDATA"] != "":
		return filepath.Join(a.Env["APPDATA"], "hcp", "config.yaml"), nil
	case home == "":
		return "", failure.Usage("no_config_folder", "there is no home directory for the configuration file; set %s", EnvConfig)
	default:
		return filepath.Join(home, ".config", "hcp", "config.yaml"), nil
	}
}

// LoadConfig reads the file; a file that is not there is an empty configuration.
func (a *App) LoadConfig() (*config.File, error) {
	path, err := a.ConfigPath()
	if err != nil {
		return &config.File{}, nil // without a home there is no configuration; keeping one says so
	}
	if a.pipedConfig != nil {
		return a.pipedConfig()
	}
	c, _, err := readConfig(path)
	if info, statErr := os.Stat(path); statErr == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		a.pipedConfig = func() (*config.File, error) { return c, err }
	}
	if err == nil {
		a.warnIfReadableByOthers(path, c)
	}
	return c, err
}

// readConfig returns the configuration in a file, and the file's text.
func readConfig(path string) (*config.File, []byte, error) {
	text, err := readWhole(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, failure.Usage("config_unreadable", "cannot read the configuration file %s: %v", path, err)
	}
	c, err := config.Parse(text)
	if err == nil {
		text, err = textfile.ToUTF8(text)
	}
	if err != nil {
		return nil, nil, failure.Usage("config_invalid", "the configuration file %s is not valid: %v", path, err)
	}
	return c, text, nil
}

func (a *App) warnIfReadableByOthers(path string, c *config.File) {
	info, err := os.Stat(path)
	if err != nil || !c.HoldsToken() || runtime.GOOS == "windows" || info.Mode().Perm()&0o077 == 0 {
		return
	}
	a.Warn(fmt.Sprintf("%s contains a token and is readable by other users; protect it with: chmod 600 %s", path, display.ShellQuote(path)))
}

func cannotSave(err error) error {
	return failure.Usage("config_unwritable", "cannot write the configuration file: %v", err)
}
