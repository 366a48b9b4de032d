// Package regions tests clouds of several installations, each a process of its own, as operators and tenants use them.
package regions
