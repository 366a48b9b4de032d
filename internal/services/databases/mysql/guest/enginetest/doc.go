// Package enginetest tests the role with the real MySQL and Vitess on machines made of namespaces, and has their client.
// Only tests may import it. Start reading at Connect.
package enginetest
