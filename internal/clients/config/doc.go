// Package config parses and edits hcpctl's configuration file, and compares the server URLs in it. Start reading at
// File.
package config
