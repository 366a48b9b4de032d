// Package api is HCP's REST API: stateless, with one route table and one way through for every request. It reads the
// store, and changes VMs and clusters only by commands to their owners, which internal/engine/admission checks and
// sends. It imports neither actors nor drivers nor a store's implementation.
//
// This package only assembles the server. areas.go lists the core areas (api/internal/...) and services.go the services
// (internal/services/*/routes); each declares its routes beside its handlers. The machinery that they share is in
// internal/rest, so start reading there.
package api
