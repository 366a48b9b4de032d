// Package event has the commands for events, event consumers and the audit log.
package event
