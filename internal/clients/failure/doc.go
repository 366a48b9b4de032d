// Package failure has the errors of hcpctl commands. An Error has an exit code, and is printed as text or as a JSON
// problem document.
package failure
