// Package ovsdb is a client of the OVSDB management protocol (RFC 7047). It runs transactions and keeps no copy of the
// database. It never repeats a request, because a lost response leaves the outcome unknown. Start reading at Client.
package ovsdb

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	connectTimeout = 3 * time.Second // for each endpoint
	probeInterval  = 5 * time.Second
	probeTimeout   = 15 * time.Second // A server handles one request at a time, and may be busy with a large one.
)

// Config describes one database, which is standalone or a cluster.
type Config struct {
	Database  string
	Endpoints []Endpoint
	TLS       TLS
	Clock     clock.Clock
}

// Client shares one connection between concurrent calls. It connects when a call finds no working connection. Of several
// endpoints, it uses the cluster's leader. A single endpoint may also be a follower, which forwards writes.
type Client struct {
	config Config
	life   context.Context
	end    context.CancelCauseFunc
	turn   chan struct{} // guards conn, and can be waited for with a context
	conn   *conn
}

// New does not connect.
func New(config Config) *Client {
	c := &Client{config: config, turn: make(chan struct{}, 1)}
	c.life, c.end = context.WithCancelCause(context.Background())
	return c
}

// Close fails all current and later calls.
func (c *Client) Close() { c.end(errors.New("the client is closed")) }

// Transact runs operations atomically and returns one result for each. The server's refusal is an *Error.
func (c *Client) Transact(ctx context.Context, ops ...Op) ([]Result, error) {
	conn, err := c.connection(ctx)
	if err != nil {
		return nil, err
	}
	return conn.transact(ctx, c.config.Database, ops...)
}

// Schema lists the tables and columns of a database.
type Schema struct {
	Version string `json:"version"`
	Tables  map[string]struct {
		Columns map[string]struct{} `json:"columns"`
	} `json:"tables"`
}

// Schema reads the database's schema.
func (c *Client) Schema(ctx context.Context) (s Schema, err error) {
	conn, err := c.connection(ctx)
	if err == nil {
		err = conn.call(ctx, &s, "get_schema", []any{c.config.Database})
	}
	return s, err
}

// IsLocked reports whether another client holds a lock. The only way to ask is to request the lock, so the request
// that gives it up again is sent in the same write.
func (c *Client) IsLocked(ctx context.Context, name string) (bool, error) {
	conn, err := c.connection(ctx)
	if err != nil {
		return false, err
	}
	var ours struct {
		Locked bool `json:"locked"`
	}
	err = conn.call(ctx, &ours, "lock", []any{name}, map[string]any{"id": "unlock", "method": "unlock", "params": []any{name}})
	return err == nil && !ours.Locked, err
}

func (c *Client) connection(ctx context.Context) (*conn, error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.life.Err() != nil {
		return nil, context.Cause(c.life)
	}
	if c.conn != nil && c.conn.life.Err() == nil {
		return c.conn, nil
	}
	var failures []string
	for _, e := range c.config.Endpoints {
		conn, err := c.connect(ctx, e)
		if err == nil {
			c.conn = conn
			go c.watch(conn)
			return conn, nil
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return nil, ctx.Err()
		}
		failures = append(failures, fmt.Sprintf("%s: %v", e, err))
	}
	return nil, errors.New(strings.Join(failures, "; "))
}

func (c *Client) connect(ctx context.Context, e Endpoint) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	socket, err := e.dial(ctx, c.config.TLS)
	if err != nil {
		return nil, err
	}
	conn := newConn(c.life, socket)
	if err = c.probe(ctx, conn); err != nil {
		conn.end(err)
	}
	return conn, err
}

// watch ends a connection whose server has stopped responding or is no longer the leader.
func (c *Client) watch(conn *conn) {
	ticks, stop := c.config.Clock.NewTicker(probeInterval)
	defer stop()
	for {
		select {
		case <-conn.life.Done():
			return
		case <-ticks:
		}
		ctx, cancel := context.WithTimeout(conn.life, probeTimeout)
		if err := c.probe(ctx, conn); err != nil {
			conn.end(fmt.Errorf("the server failed its health check: %s", err))
		}
		cancel()
	}
}

// probe asks a server about its role, as ovsdb-server(5) describes.
func (c *Client) probe(ctx context.Context, conn *conn) error {
	name := c.config.Database
	results, err := conn.transact(ctx, "_Server", Select("Database", []string{"connected", "leader"}, Condition{"name", "==", name}))
	switch {
	case err != nil:
		return err
	case len(results[0].Rows) == 0:
		return fmt.Errorf("the server does not have the database %s", name)
	case !Get[bool](results[0].Rows[0], "connected"):
		return errors.New("the server is disconnected from its cluster")
	case !Get[bool](results[0].Rows[0], "leader") && len(c.config.Endpoints) > 1:
		return errors.New("the server is not the leader of its cluster")
	}
	return nil
}
