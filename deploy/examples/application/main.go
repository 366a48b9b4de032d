// Command application is the web service of docs/how-to/deploy-an-application.md. It stores each order in a managed
// database, and announces it in a queue.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/oauth2"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

const timeout = 10 * time.Second

// The lock keeps replicas that start together from creating the table twice.
const schema = `SELECT pg_advisory_xact_lock(1); CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY, item text NOT NULL)`

// A repeated order is written again, so that its commit waits for a replica too. Another item under the same ID returns no row.
const insert = `INSERT INTO orders VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET item = $2 WHERE orders.item = $2 RETURNING id`

var validID = regexp.MustCompile(`^[A-Za-z0-9]{1,64}$`)

type shop struct {
	project  *client.Project
	database *pgxpool.Pool
}

func main() {
	project, err := signIn(os.Getenv("HCP_SERVER"), os.Getenv("HCP_PROJECT"), os.Getenv("HCP_ACCESS_KEY"))
	if err != nil {
		log.Fatal(err)
	}
	database, err := openDatabase(project)
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, os.Getenv("GREETING")) })
	http.HandleFunc("PUT /orders/{id}", shop{project, database}.order)
	server := http.Server{Addr: ":" + os.Getenv("PORT"), ReadTimeout: timeout}
	log.Fatal(server.ListenAndServe())
}

// order is safe to repeat, so a client that gets an error sends it again.
func (s shop) order(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	id := r.PathValue("id")
	item, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<10))
	if err != nil || !validID.MatchString(id) || !utf8.Valid(item) || slices.Contains(item, 0) {
		http.Error(w, "an order has an ID of up to 64 letters and digits, and up to 1 KiB of text", http.StatusBadRequest)
		return
	}
	switch err := s.store(ctx, id, string(item)); {
	case err == nil:
		w.WriteHeader(http.StatusNoContent)
	case errors.Is(err, pgx.ErrNoRows):
		http.Error(w, "another order has this ID", http.StatusConflict)
	default:
		log.Printf("order %s: %v", id, err)
		http.Error(w, "the order may not be stored; send it again", http.StatusServiceUnavailable)
	}
}

func (s shop) store(ctx context.Context, id, item string) error {
	if err := s.database.QueryRow(ctx, insert, id, item).Scan(&id); err != nil {
		return err
	}
	_, err := s.project.SendMessages(ctx, "orders", v1.SendMessages{Messages: []v1.NewMessage{{Body: id, DeduplicationID: id}}})
	return err
}

// openDatabase connects on first use, because the service gets its roles after it has been deployed.
func openDatabase(project *client.Project) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig("user=shop dbname=shop sslmode=verify-full connect_timeout=5") // It reads PGPASSWORD.
	if err != nil {
		return nil, err
	}
	config.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		database, _, err := project.Databases().Get(ctx, "shop")
		if err != nil {
			return err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(database.CaCertificate))
		c.Host, c.Fallbacks = database.Endpoint, nil
		c.TLSConfig = &tls.Config{ServerName: database.Endpoint, RootCAs: roots}
		return nil
	}
	config.AfterConnect = func(ctx context.Context, c *pgx.Conn) error {
		_, err := c.Exec(ctx, schema)
		return err
	}
	return pgxpool.NewWithConfig(context.Background(), config)
}

// signIn returns a client that renews its token with the access key of a service account.
func signIn(server, project, accessKey string) (*client.Project, error) {
	anonymous, err := client.New(server, "")
	if err != nil {
		return nil, err
	}
	tokens := oauth2.ReuseTokenSource(nil, keyExchange{anonymous, accessKey})
	c, err := client.New(server, "", client.WithTransport(func(base http.RoundTripper) http.RoundTripper {
		return &oauth2.Transport{Source: tokens, Base: base}
	}))
	if err != nil {
		return nil, err
	}
	return c.Project(project), nil
}

type keyExchange struct {
	client    *client.Client
	accessKey string
}

func (e keyExchange) Token() (*oauth2.Token, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	token, err := e.client.ExchangeKey(ctx, e.accessKey)
	return &oauth2.Token{AccessToken: token.Token, Expiry: token.ExpiresAt}, err
}
