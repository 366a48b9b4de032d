// Package postgres is HCP's store for several nodes: one PostgreSQL, the same
// contract as SQLite. It may not decide anything: statements and admission stand
// in sqlstore. What is its own are the lanes, which make what queued up during the
// last flush one transaction and lock everything that its admission depends on
// before judging it, so that several processes on one database decide like one; the
// pool for reads; the members' connections; and the words for what can go wrong.
//
// No connection may hold a lock for long, also when its process is frozen: the
// server ends a transaction that waits for its client (see session).
//
// If the URL has several hosts, all connections follow one primary (see tracker).
//
// Start reading at Open, then (*lanes).take and (*lane).attempt.
package postgres
