// Package enginetest tests the role with the real MySQL and Vitess, on machines made of namespaces. It has only tests, which need root.
package enginetest
