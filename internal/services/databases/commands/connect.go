// Package commands has the hand-written hcpctl commands for databases.
package commands

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{Kinds: map[string]command.KindAdditions{
		"database": {
			Commands:    func(k command.Kind) []*cobra.Command { return []*cobra.Command{connectCommand(k)} },
			Credentials: credentials,
		},
		"database-user": {Credentials: credentials},
	}}
}

// credentials returns a new password as the environment variable of the engine's clients.
func credentials(r v1.Resource) []string {
	return []string{fmt.Sprint(clientOf(r).passwordVariable, "=", r.Fields["password"])}
}

type connection struct {
	user, database   string
	isRead, isPooled bool

	ip     netip.Addr
	caFile string
}

func connectCommand(k command.Kind) *cobra.Command {
	var c connection
	cmd := &cobra.Command{
		Use: "connect DATABASE [-- CLIENT_ARGUMENT...]", Short: "Open psql, mysql or mongosh on a database", Args: k.App.WantArgs(1, -1, k.Noun),
		Long: "Open the client of a database's engine, over TLS that verifies the server. This computer must be in the database's " +
			"allowed_cidrs. psql takes the password from PGPASSWORD or ~/.pgpass, and mysql from MYSQL_PWD. Otherwise the client asks for it.",
		Example: command.Examples(k.ExampleFor("Open a session as admin", "connect"),
			k.ExampleFor("Run one query on a replica of PostgreSQL", "connect", "--read -- -c 'select now()'")),
		ValidArgsFunction: k.App.CompleteMany(k.Names),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := k.Get(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return c.open(k.App, d, args[1:])
		},
	}
	cmd.Flags().StringVar(&c.user, "user", "admin", "the user to log in as")
	cmd.Flags().StringVar(&c.database, "dbname", "app", "the logical database")
	cmd.Flags().BoolVar(&c.isRead, "read", false, "connect to the read endpoint")
	cmd.Flags().BoolVar(&c.isPooled, "pooled", false, "connect through PgBouncer, which only PostgreSQL has")
	return cmd
}

func (c connection) open(app *command.App, d v1.Resource, args []string) error {
	field, client := "endpoint", clientOf(d)
	if c.isRead {
		field = "read_endpoint"
	}
	var err error
	switch c.ip, err = netip.ParseAddr(fmt.Sprint(d.Fields[field])); {
	case c.isPooled && !client.hasPooler:
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "engine_lacks_feature", "only PostgreSQL has a pooler").WithHint("leave out --pooled")
	case err != nil || !c.ip.Is4():
		return hcp.Errorf(hcp.CodeConflict, "no_endpoint", "the database has no endpoint yet").WithHint("wait until it has been created")
	case d.Fields["version"] == "simulated":
		return hcp.Errorf(hcp.CodeConflict, "simulated", "the database is simulated, so there is no server to connect to").
			WithHint("make demo-cloud SERVICES=postgres runs a real one")
	}
	program, err := exec.LookPath(client.program)
	if err != nil {
		return hcp.Errorf(hcp.CodeInternal, "no_"+client.program, "the program %s was not found", client.program).
			WithHint("install " + client.title)
	}
	ca, err := os.CreateTemp("", "hcp-database-*.pem")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(ca.Name()) }()
	_, err = fmt.Fprint(ca, d.Fields["ca_certificate"])
	if err := errors.Join(err, ca.Close()); err != nil {
		return err
	}
	c.caFile = ca.Name()
	// It has no context, because Ctrl-C in a client cancels only the query.
	return app.RunProgram(client.program, exec.Command(program, append(client.arguments(c, app.Env), args...)...), app.Env)
}
