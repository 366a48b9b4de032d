// Package vm has the commands for virtual machines, and bulk and top.
package vm
