// Package observability counts and traces what HCP does: which metrics there are, under
// which name, with bounded labels only (never a VM's id or a tenant's word), and how the
// spans of one call hang together over nodes and restarts. Start reading at Observer.
package observability
