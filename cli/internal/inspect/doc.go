// Package inspect has the commands that take any resource or request: explain, graph, search, query, wait and watch.
package inspect
