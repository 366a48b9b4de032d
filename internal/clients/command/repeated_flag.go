package command

import "github.com/spf13/pflag"

// repeated is the flag of a field with one value, of which pflag would silently keep the last.
type repeated struct {
	pflag.Value
	app    *App
	name   string
	isList bool // The value is a list with commas, to which each occurrence adds.
	last   *string
}

func (r *repeated) Set(value string) error {
	switch {
	case r.last == nil:
	case r.isList:
		value = *r.last + "," + value
	case *r.last != value:
		r.app.Warn("--" + r.name + " takes one value but was given more than once, so only the last is used")
	}
	r.last = &value
	return r.Value.Set(value)
}
