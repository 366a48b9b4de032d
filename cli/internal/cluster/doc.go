// Package cluster has the commands for clusters, hosts, GPU pools and providers.
package cluster
