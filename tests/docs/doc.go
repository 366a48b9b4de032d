// Package docs checks the links in the repository's Markdown files, and the paths of
// documentation pages in Go and YAML files. It never uses the network.
//
// Start reading at TestLinks.
package docs
