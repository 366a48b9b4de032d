// Package api compares the API of the Go client and the OpenAPI document with those of every
// baseline in ../testdata. It is a separate module so that apidiff and oasdiff stay out of the
// product's go.mod, and it must not import the product. Start reading at TestGoAPI.
package api
