package cli

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

// configCommands are about the file; what stands in it is changed by context and login.
func (a *app) configCommands() *cobra.Command {
	return a.group("config", "Inspect the hcpctl configuration file", a.configPathCommand(), a.configView(), a.configCheck())
}

// configPlace is where the file is.
type configPlace struct {
	Path     string `json:"path"`
	Contexts int    `json:"contexts"`
}

func (a *app) configPlace() (configPlace, *configFile, error) {
	path, err := a.configPath()
	if err != nil {
		return configPlace{}, nil, err
	}
	c, err := a.loadConfig()
	if err != nil {
		return configPlace{}, nil, err
	}
	return configPlace{path, len(c.Contexts)}, c, nil
}

func (a *app) configPathCommand() *cobra.Command {
	return &cobra.Command{
		Use: "path", Short: "Print the path of the configuration file", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Print the path", "config path"}, example{"Print the result as JSON", "config path -o json"}),
		RunE: func(*cobra.Command, []string) error {
			path, err := a.configPath()
			if err != nil {
				return err
			}
			if a.isForPeople() {
				return a.write([]byte(path + "\n"))
			}
			return a.printDocument(map[string]string{"path": path})
		},
	}
}

func (a *app) configView() *cobra.Command {
	return &cobra.Command{
		Use: "view", Short: "Print the configuration with tokens redacted", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Print the configuration", "config view"}, example{"Print the result as JSON", "config view -o json"}),
		RunE: func(*cobra.Command, []string) error {
			_, c, err := a.configPlace()
			if err != nil {
				return err
			}
			b, err := json.Marshal(c) // a token cannot print
			if err != nil {
				return err
			}
			if !a.isForPeople() {
				return a.printRaw(b)
			}
			if b, err = yamltext.FromJSON(b); err != nil {
				return err
			}
			return a.write(b)
		},
	}
}

func (a *app) configCheck() *cobra.Command {
	return &cobra.Command{
		Use: "check", Short: "Validate the configuration file without contacting a server", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Validate the default file", "config check"}, example{"Validate another file", "config check --config ./team.yaml"}),
		RunE: func(*cobra.Command, []string) error {
			place, c, err := a.configPlace()
			if err != nil {
				return err
			}
			for _, x := range c.Contexts {
				if err := checkServer(x.Server, "the context "+x.Name, a); err != nil {
					return err
				}
			}
			if c.Current != "" && c.find(c.Current) == nil {
				return noContext(a, c, c.Current, "set as the current context in the file")
			}
			l := listing[configPlace]{noun: "files", name: func(p configPlace) string { return p.Path }}
			return showDetails(a, l, place, [][2]string{{"File", place.Path}, {"Contexts", joinWords(c.names())}, {"State", "valid"}})
		},
	}
}
