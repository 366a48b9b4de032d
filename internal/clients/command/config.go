package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/textfile"
	"github.com/lotuscloud/hcp/internal/text/yamlfile"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

// configFile is hcpctl's only state: the contexts and which one is in use.
type configFile struct {
	Current  string          `yaml:"current,omitempty" json:"current,omitempty"`
	Previous string          `yaml:"previous,omitempty" json:"previous,omitempty"`
	Contexts []contextConfig `yaml:"contexts,omitempty" json:"contexts,omitempty"`
}

// contextConfig is a server, a project and the way to a token under one name.
type contextConfig struct {
	Name      string `yaml:"name" json:"name"`
	Server    string `yaml:"server,omitempty" json:"server,omitempty"`
	Project   string `yaml:"project,omitempty" json:"project,omitempty"`
	Token     secret `yaml:"token,omitempty" json:"token,omitempty"`
	TokenFile string `yaml:"token_file,omitempty" json:"token_file,omitempty"`
	// Scope is what the server said of the token: one of an identity provider does not
	// say it itself.
	Scope hcp.Scope `yaml:"scope,omitempty" json:"scope,omitempty"`
	Sim   string    `yaml:"sim,omitempty" json:"sim,omitempty"`
	// CAFile holds the authorities that the server's certificate is checked with.
	CAFile string `yaml:"ca_file,omitempty" json:"ca_file,omitempty"`
	// ReadOnly: hcpctl sends nothing that could change something.
	ReadOnly bool `yaml:"read_only,omitempty" json:"read_only,omitempty"`
	// Protected: what destroys asks for the name of the thing, and --yes counts only beside --context.
	Protected bool `yaml:"protected,omitempty" json:"protected,omitempty"`
	// Colour is that of the context's name where a question is asked.
	Colour string `yaml:"colour,omitempty" json:"colour,omitempty"`
}

var tagColours = map[string]colour{"red": red, "green": green, "yellow": yellow, "blue": "34", "magenta": "35", "cyan": "36"}

// secret cannot print: only Reveal and the configuration file see it.
type secret string

func (s secret) String() string {
	if s == "" {
		return ""
	}
	return "[secret]"
}
func (s secret) GoString() string             { return s.String() }
func (s secret) MarshalJSON() ([]byte, error) { return []byte(`"` + s.String() + `"`), nil }
func (s secret) reveal() string               { return string(s) }

func (c *configFile) find(name string) *contextConfig {
	for i := range c.Contexts {
		if c.Contexts[i].Name == name {
			return &c.Contexts[i]
		}
	}
	return nil
}

func (c *configFile) names() []string {
	var names []string
	for _, x := range c.Contexts {
		names = append(names, x.Name)
	}
	return names
}

// use makes name the current context and remembers the one before.
func (c *configFile) use(name string) {
	if c.Current != name {
		c.Previous, c.Current = c.Current, name
	}
}

func (c *configFile) put(x contextConfig) {
	if old := c.find(x.Name); old != nil {
		*old = x
		return
	}
	// A sorted list stays sorted, and any other keeps its order.
	at := len(c.Contexts)
	for at > 0 && compareStrings(c.Contexts[at-1].Name, x.Name) > 0 {
		at--
	}
	c.Contexts = slices.Insert(c.Contexts, at, x)
}

func (c *configFile) remove(name string) {
	c.Contexts = slices.DeleteFunc(c.Contexts, func(x contextConfig) bool { return x.Name == name })
	if c.Current == name {
		c.Current = ""
	}
	if c.Previous == name {
		c.Previous = ""
	}
}

func (c *configFile) rename(from, to string) {
	c.find(from).Name = to
	for _, p := range []*string{&c.Current, &c.Previous} {
		if *p == from {
			*p = to
		}
	}
}

// configPath is --config, HCP_CONFIG, or the user's configuration folder.
func (a *app) configPath() (string, error) {
	if a.global.config != "" {
		return a.global.config, nil
	}
	if p := a.env[envConfig]; p != "" {
		return p, nil
	}
	if dir := a.env["XDG_CONFIG_HOME"]; filepath.IsAbs(dir) {
		return filepath.Join(dir, "hcp", "config.yaml"), nil
	}
	switch home := a.env["HOME"]; {
	case runtime.GOOS == "windows" && a.env["APPDATA"] != "":
		return filepath.Join(a.env["APPDATA"], "hcp", "config.yaml"), nil
	case home == "":
		return "", usage("no_config_folder", "there is no home directory for the configuration file; set %s", envConfig)
	default:
		return filepath.Join(home, ".config", "hcp", "config.yaml"), nil
	}
}

// loadConfig reads the file; a file that is not there is an empty configuration.
func (a *app) loadConfig() (*configFile, error) {
	path, err := a.configPath()
	if err != nil {
		return &configFile{}, nil // without a home there is no configuration; keeping one says so
	}
	if a.pipedConfig != nil {
		return a.pipedConfig()
	}
	c, _, err := readConfig(path)
	if info, statErr := os.Stat(path); statErr == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		a.pipedConfig = func() (*configFile, error) { return c, err }
	}
	if err == nil {
		a.warnIfReadableByOthers(path, c)
	}
	return c, err
}

// readConfig returns the configuration in a file, and the file's text.
func readConfig(path string) (*configFile, []byte, error) {
	text, err := readWhole(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, usage("config_unreadable", "cannot read the configuration file %s: %v", path, err)
	}
	c, err := parseConfig(text)
	if err == nil {
		text, err = textfile.ToUTF8(text)
	}
	if err != nil {
		return nil, nil, usage("config_invalid", "the configuration file %s is not valid: %v", path, err)
	}
	return c, text, nil
}

func parseConfig(text []byte) (*configFile, error) {
	var c configFile
	return &c, yamlfile.Unmarshal(text, &c)
}

func (a *app) warnIfReadableByOthers(path string, c *configFile) {
	info, err := os.Stat(path)
	if err != nil || !c.holdsToken() || runtime.GOOS == "windows" || info.Mode().Perm()&0o077 == 0 {
		return
	}
	a.warn(fmt.Sprintf("%s contains a token and is readable by other users; protect it with: chmod 600 %s", path, shellQuote(path)))
}

// text is the file, the only place where tokens stand as they are.
func (c *configFile) text() ([]byte, error) {
	type withToken struct {
		contextConfig
		Token string `json:"token,omitempty"` // hides the one that cannot print
	}
	file := struct {
		*configFile
		Contexts []withToken `json:"contexts,omitempty"`
	}{configFile: c}
	for _, x := range c.Contexts {
		file.Contexts = append(file.Contexts, withToken{x, x.Token.reveal()})
	}
	b, err := json.Marshal(file)
	if err != nil {
		return nil, err
	}
	return yamltext.FromJSON(b)
}

func cannotSave(err error) error {
	return usage("config_unwritable", "cannot write the configuration file: %v", err)
}
