// Package rest is the machinery of the REST API, shared by the core areas (api/internal/...) and the services
// (internal/services/*/routes). It has no routes of its own: package api gives it a list of Area values.
//
// An area declares each Route beside its Handler. Server.serve in serve.go takes every request through
// authentication, authorization, rate limits, validation, idempotency and fair queuing, and then passes a Call to the
// handler. The handler reads the store and returns an Answer. It changes a catalog record with Server.Commit, and a VM
// or a resource with a command to its owner (Server.Do, or internal/engine/admission). Both write the audit row and
// honor dry_run. Fiber carries the requests; huma makes the schemas, validates bodies and renders the OpenAPI document.
//
// What one node hands out works at every other: page tokens, event cursors and access tokens are made with keys from
// the store, and a waiting request is woken over the bus or reads again within two seconds. Roles and the catalog are
// cached for at most two seconds. Only rate limits are counted by each node for itself.
package rest
