// Package kinds derives the commands of each registered kind from its descriptor. A service extends them with
// command.KindAdditions.
package kinds
