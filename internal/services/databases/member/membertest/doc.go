// Package membertest runs the members of a real database without hcpd, and has the scenarios that every engine must pass.
// Only tests may import it. Start reading at NewGroup.
package membertest
