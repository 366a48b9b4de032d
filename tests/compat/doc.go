// Package compat checks the current programs against the baselines in testdata, which earlier
// releases recorded: commands, flags, documented names, stores and backups. It uses the programs
// as an operator does and may not import their code. See docs/compatibility.md, and start
// reading at TestStores.
package compat
