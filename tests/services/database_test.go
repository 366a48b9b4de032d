package services_test

import (
	"context"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// database is what a tenant knows of one.
type database struct {
	status
	cloud *cloud
	path  string
	login login
}

type status struct {
	Phase, Activity, Primary, Archive, Endpoint string

	ReadEndpoint string   `json:"read_endpoint"`
	CA           string   `json:"ca_certificate"`
	Members      []member `json:"member_status"`
}

type member struct{ Name, Health, Address string }

func (c *cloud) createDatabase(t *testing.T, name string, fields object) *database {
	t.Helper()
	body := object{"name": name, "engine": "postgres", "subnet": "db", "flavor": "small", "storage_gib": 2}
	maps.Copy(body, fields)
	password := c.change(t, "POST", "/databases", body)
	d := &database{cloud: c, path: "/databases/" + name}
	d.awaitHealthy(t)
	d.login = login{dial: c.client.Dial, ca: d.CA, user: "admin", password: password, database: "app", port: 5432}
	return d
}

func (d *database) awaitHealthy(t *testing.T) {
	t.Helper()
	await(t, "all members are healthy", func() bool {
		d.status = status{}
		must(t, d.cloud.P.Get(d.path).Into(&d.status))
		return d.Phase == "available" && d.Activity == "" && !slices.ContainsFunc(d.Members, func(m member) bool { return m.Health != "healthy" })
	})
}

func (d *database) change(t *testing.T, method, verb string, body any) {
	t.Helper()
	d.cloud.change(t, method, d.path+verb, body)
	d.awaitHealthy(t)
}

// machines returns them by the names of their members.
func (d *database) machines() map[string]*machine {
	all := map[string]*machine{}
	for _, m := range d.Members {
		all[m.Name] = d.cloud.hypervisor.machineAt(m.Address)
	}
	return all
}

// login is how a client connects to any of a database's addresses.
type login struct {
	dial                         pgconn.DialFunc
	ca, user, password, database string
	port                         int
}

func (l login) connect(ctx context.Context, address string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig(fmt.Sprintf("host=%s port=%d sslmode=verify-full", address, l.port))
	if err != nil {
		return nil, err
	}
	config.DialFunc, config.User, config.Password, config.Database = l.dial, l.user, l.password, l.database
	config.TLSConfig.RootCAs = x509.NewCertPool()
	config.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(l.ca))
	return pgconn.ConnectConfig(ctx, config)
}

// try runs SQL on a new connection.
func (l login) try(ctx context.Context, address, sql string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := l.connect(ctx, address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(ctx) }()
	return column(ctx, conn, sql)
}

func (l login) query(t *testing.T, address, sql string) []string {
	t.Helper()
	values, err := l.try(t.Context(), address, sql)
	must(t, err)
	return values
}

// awaitTrue waits until an address serves, and a condition holds there.
func (l login) awaitTrue(t *testing.T, address, condition string) {
	t.Helper()
	await(t, condition+" at "+address, func() bool {
		values, err := l.try(t.Context(), address, "SELECT "+condition)
		return err == nil && values[0] == "t"
	})
}

// column returns the first value of each row.
func column(ctx context.Context, conn *pgconn.PgConn, sql string) (values []string, err error) {
	results, err := conn.Exec(ctx, sql).ReadAll()
	for _, result := range results {
		for _, row := range result.Rows {
			values = append(values, string(row[0]))
		}
	}
	return values, err
}
