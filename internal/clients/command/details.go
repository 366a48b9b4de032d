package command

import (
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// QuotaDetails are the counters of a plan as they would be afterwards.
func QuotaDetails(subjects []v1.QuotaSubject) (d [][2]string) {
	for _, s := range subjects {
		for _, line := range s.Lines {
			limit, _ := s.EffectiveLimit(line)
			usage := string(line.Resource) + " " + strconv.FormatInt(line.Used, 10) + " of " + limit.String()
			d = append(d, [2]string{"Quota (" + string(s.Scope) + ")", usage})
		}
	}
	return d
}

// TableBelow leaves a line free above a table.
func (a *App) TableBelow(print func() error) error {
	if err := a.Write([]byte("\n")); err != nil {
		return err
	}
	return print()
}

// ShowDetails prints name and value lines for people, the whole record otherwise.
func ShowDetails[T any](a *App, l Listing[T], item T, details [][2]string) error {
	if a.IsForPeople() {
		return a.Describe(a.IO.Out, details)
	}
	return ShowOne(a, l, item)
}
