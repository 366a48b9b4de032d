package login

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

// ConfigCommands are about the file; what stands in it is changed by context and login.
func ConfigCommands(a *command.App) *cobra.Command {
	return a.Group("config", "Inspect the hcpctl configuration file", configPathCommand(a), configView(a), configCheck(a))
}

// findConfig is where the file is.
type configPlace struct {
	Path     string `json:"path"`
	Contexts int    `json:"contexts"`
}

func findConfig(a *command.App) (configPlace, *config.File, error) {
	path, err := a.ConfigPath()
	if err != nil {
		return configPlace{}, nil, err
	}
	c, err := a.LoadConfig()
	if err != nil {
		return configPlace{}, nil, err
	}
	return configPlace{path, len(c.Contexts)}, c, nil
}

func configPathCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "path", Short: "Print the path of the configuration file", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Print the path", "config path"),
			command.Example("Print the result as JSON", "config path -o json")),
		RunE: func(*cobra.Command, []string) error {
			path, err := a.ConfigPath()
			if err != nil {
				return err
			}
			if a.IsForPeople() {
				return a.Write([]byte(path + "\n"))
			}
			return a.PrintDocument(map[string]string{"path": path})
		},
	}
}

func configView(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "view", Short: "Print the configuration with tokens redacted", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Print the configuration", "config view"),
			command.Example("Print the result as JSON", "config view -o json")),
		RunE: func(*cobra.Command, []string) error {
			_, c, err := findConfig(a)
			if err != nil {
				return err
			}
			b, err := json.Marshal(c) // a token cannot print
			if err != nil {
				return err
			}
			if !a.IsForPeople() {
				return a.PrintRaw(b)
			}
			if b, err = yamltext.FromJSON(b); err != nil {
				return err
			}
			return a.Write(b)
		},
	}
}

func configCheck(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "check", Short: "Validate the configuration file without contacting a server", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Validate the default file", "config check"),
			command.Example("Validate another file", "config check --config ./team.yaml")),
		RunE: func(*cobra.Command, []string) error {
			place, c, err := findConfig(a)
			if err != nil {
				return err
			}
			for _, x := range c.Contexts {
				if err := command.CheckServer(x.Server, "the context "+x.Name, a); err != nil {
					return err
				}
			}
			if c.Current != "" && c.Find(c.Current) == nil {
				return command.NoContext(a, c, c.Current, "set as the current context in the file")
			}
			l := command.Listing[configPlace]{Noun: "files", Name: func(p configPlace) string { return p.Path }}
			return command.ShowDetails(a, l, place,
				[][2]string{{"File", place.Path}, {"Contexts", display.JoinWords(c.Names())}, {"State", "valid"}})
		},
	}
}
