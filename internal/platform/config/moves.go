package config

import (
	"cmp"
	"path/filepath"
)

// Moves configures how this node copies the disks of VMs that move to another cluster.
type Moves struct {
	Dir           string // empty: moves in the data directory
	MaxConcurrent int
}

func moveSettings() []Setting {
	return []Setting{count("moves.max_concurrent", "maximum number of moves that this node runs at once; the others wait while their VMs keep running",
		func(c *Config) *int { return &c.Moves.MaxConcurrent }), {Key: "moves.scratch_dir",
		Usage: "directory in which this node converts the disks of a move; each node needs its own; default: moves in the data directory",
		get:   func(c *Config) string { return c.Moves.Dir }, set: func(c *Config, v string) error { c.Moves.Dir = v; return nil }}}
}

// MovesDir is the scratch directory of moves.
func (c Config) MovesDir() string { return cmp.Or(c.Moves.Dir, filepath.Join(c.Data, "moves")) }
