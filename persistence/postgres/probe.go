package postgres

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// errStandby is the answer of a server that is in recovery.
var errStandby = errors.New("the server is a standby")

// endpoint is one host of the store URL.
type endpoint struct {
	host string
	port uint16
}

func (e endpoint) String() string { return net.JoinHostPort(e.host, strconv.Itoa(int(e.port))) }

// attemptsOf lists what pgx would try: each host, once for each way to use TLS.
func attemptsOf(cfg *pgx.ConnConfig) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...)
}

// endpointsOf returns the hosts in the order of the URL.
func endpointsOf(cfg *pgx.ConnConfig) (all []endpoint) {
	for _, a := range attemptsOf(cfg) {
		if e := (endpoint{a.Host, a.Port}); !slices.Contains(all, e) {
			all = append(all, e)
		}
	}
	return all
}

// keepOnly removes the other hosts from cfg.
func keepOnly(cfg *pgx.ConnConfig, e endpoint) {
	kept := slices.DeleteFunc(attemptsOf(cfg), func(a *pgconn.FallbackConfig) bool { return endpoint{a.Host, a.Port} != e })
	cfg.Host, cfg.Port, cfg.TLSConfig, cfg.Fallbacks = e.host, e.port, kept[0].TLSConfig, kept[1:]
}

// lineage orders the primaries of one replication cluster: each promotion raises the timeline.
type lineage struct {
	system   string
	timeline uint64
}

// The timeline of a standby is the latest that its control file has.
const lineageQuery = `select pg_is_in_recovery(), system_identifier, case
		when pg_is_in_recovery() then to_hex(greatest(timeline_id, min_recovery_end_timeline))
		else substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) end
	from pg_control_system(), pg_control_checkpoint(), pg_control_recovery()`

// readLineage also returns errStandby unless the server is a primary.
func readLineage(ctx context.Context, c *pgconn.PgConn) (lineage, error) {
	result := c.ExecParams(ctx, lineageQuery, nil, nil, nil, nil).Read()
	if result.Err != nil {
		return lineage{}, explainSilence(result.Err)
	}
	row := result.Rows[0]
	timeline, err := strconv.ParseUint(string(row[2]), 16, 32)
	if string(row[0]) == "t" {
		err = errStandby
	}
	return lineage{system: string(row[1]), timeline: timeline}, err
}

// probe asks one host for its lineage, on a connection of its own.
func probe(ctx context.Context, base *pgx.ConnConfig, e endpoint) (lineage, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cfg := setAfterConnect(base)
	keepOnly(cfg, e)
	cfg.AfterConnect, cfg.ValidateConnect = nil, nil
	cfg.DialFunc = dialWithin(ctx, cfg.DialFunc)
	c, err := pgconn.ConnectConfig(ctx, &cfg.Config)
	if err != nil {
		return lineage{}, withoutConfig(err)
	}
	defer func() { _ = c.Close(ctx) }()
	found, err := readLineage(ctx, c)
	if err == nil && base.ValidateConnect != nil { // This is the URL's target_session_attrs.
		err = base.ValidateConnect(ctx, c)
	}
	return found, err
}
