package command

import "github.com/lotuscloud/hcp/domain/hcp"

// HealthColumn returns a column that a table shows as soon as one of its rows is not healthy, and always with -o wide.
func HealthColumn[T any](head string, of func(T) hcp.Assessment) Column[T] {
	return Column[T]{
		Head: head, IsWide: true, Keep: true, State: true,
		Cell: func(_ *App, item T) string { return HealthText(of(item)) },
		Matters: func(item T) bool {
			a := of(item)
			return a.Health != "" && a.Health != hcp.HealthOK && !a.IsTransient()
		},
	}
}

// HealthText returns a health with its reason, as in "failing (no_primary)".
func HealthText(a hcp.Assessment) string {
	if a.Reason == "" {
		return string(a.Health)
	}
	return string(a.Health) + " (" + a.Reason + ")"
}
