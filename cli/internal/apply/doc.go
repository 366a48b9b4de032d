// Package apply has the commands that work on manifests: apply, diff, delete, export, schema and vm edit.
package apply
