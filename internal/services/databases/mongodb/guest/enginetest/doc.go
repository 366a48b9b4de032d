// Package enginetest runs the MongoDB image on machines made of namespaces, and judges it from what MongoDB's driver sees.
package enginetest
