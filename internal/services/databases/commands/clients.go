package commands

import (
	"fmt"
	"net/url"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// client is the program with which people use an engine.
type client struct {
	program, title   string
	passwordVariable string
	hasPooler        bool
	arguments        func(connection, command.Environment) []string
}

// clientOf takes a database or one of its users.
func clientOf(r v1.Resource) client {
	switch r.Fields["engine"] {
	case "mysql":
		return client{program: "mysql", title: "the MySQL client", passwordVariable: "MYSQL_PWD", arguments: mysqlArguments}
	case "mongodb": // Its clients read no variable.
		return client{program: "mongosh", title: "the MongoDB Shell", passwordVariable: "PASSWORD", arguments: mongoshArguments}
	}
	return client{program: "psql", title: "the PostgreSQL client", passwordVariable: "PGPASSWORD", hasPooler: true, arguments: psqlArguments}
}

// encode avoids the plus, which libpq takes literally.
func encode(options url.Values) string { return strings.ReplaceAll(options.Encode(), "+", "%20") }

func psqlArguments(c connection, _ command.Environment) []string {
	port := 5432
	if c.isPooled {
		port = 6432
	}
	options := url.Values{"user": {c.user}, "dbname": {c.database}, "sslmode": {"verify-full"}, "sslrootcert": {c.caFile}}
	return []string{"--dbname", fmt.Sprintf("postgresql://%s:%d/?%s", c.ip, port, encode(options))}
}

// mysqlArguments also suit MariaDB's client, which Debian installs as mysql. Each ignores the other's way to verify the server.
func mysqlArguments(c connection, env command.Environment) []string {
	args := []string{
		"--host=" + c.ip.String(), "--port=3306", "--user=" + c.user, "--database=" + c.database,
		"--ssl-ca=" + c.caFile, "--loose-ssl-mode=VERIFY_IDENTITY", "--loose-ssl-verify-server-cert",
	}
	if env["MYSQL_PWD"] == "" {
		args = append(args, "--password")
	}
	return args
}

func mongoshArguments(c connection, _ command.Environment) []string {
	options := url.Values{"directConnection": {"true"}, "authSource": {"admin"}, "tls": {"true"}, "tlsCAFile": {c.caFile}}
	if c.isRead {
		options.Set("readPreference", "secondaryPreferred")
	}
	return []string{fmt.Sprintf("mongodb://%s:27017/%s?%s", c.ip, url.PathEscape(c.database), encode(options)), "--username=" + c.user}
}
