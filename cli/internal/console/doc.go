// Package console has the commands that open, list and end the consoles of VMs.
package console
