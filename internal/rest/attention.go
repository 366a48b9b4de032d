package rest

import (
	"fmt"
)

// Several returns n with the singular or the plural.
func Several(n int, one, many string) string {
	switch {
	case n == 1:
		return "1 " + one
	case n >= MostLooks:
		return fmt.Sprintf("%d or more %s", n, many)
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Self returns the name of this node, or nothing if Nodes is not set.
func (s *Server) Self() string {
	if s.Nodes == nil {
		return ""
	}
	return s.Nodes.Self()
}

// MostLooks bounds how many rows the status looks at one by one.
const MostLooks = 50
