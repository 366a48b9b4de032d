// Package login has the commands for logins, contexts and the configuration file, and version.
package login
