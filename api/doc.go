// Package api is HCP's REST API: stateless, one route table, one way through for
// every request. It reads the store, and changes VMs and clusters only by
// commands to their owners, which internal/engine/admission checks and sends.
// It imports neither actors nor drivers nor
// a store's implementation. Fiber and huma stay in here: Fiber carries requests,
// huma makes schemas, validates bodies by them and renders the OpenAPI document.
//
// What one node hands out works at every other: page tokens, event cursors and
// access tokens are made with keys of the ring in the store, and whoever waits is
// woken over the bus or looks again within two seconds. Roles and the catalogue are
// remembered for at most two seconds. A console's token is good once, by the version of
// its record. Only the rate of a caller is counted by each node for itself.
//
// Every call that changes something can be tried (dry_run=true), see dryrun.go.
//
// Start reading at routes.go (what there is), then Server.serve in serve.go (what
// every request goes through), then a noun: vms.go, jobs.go.
package api
