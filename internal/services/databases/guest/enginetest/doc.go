// Package enginetest tests the PostgreSQL role on the image's real engines, without hcpd. It has only tests, which need
// root. Start reading at group_test.go.
package enginetest
