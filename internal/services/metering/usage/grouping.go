package usage

import (
	"errors"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Grouping says what a report's groups are: one of the constants, or label:KEY.
type Grouping string

// The groupings other than by label.
const (
	ByOrg      Grouping = "org"
	ByProject  Grouping = "project"
	ByResource Grouping = "vm" // also the metered resources of other kinds
)

// ParseGrouping validates a grouping. Only a report across projects can be grouped by organization.
func ParseGrouping(s string, acrossProjects bool) (Grouping, error) {
	g := Grouping(s)
	switch key, isLabel := g.label(); {
	case isLabel:
		if err := hcp.CheckLabels(map[string]string{key: ""}); err != nil {
			return "", errors.New(hcp.AsError(err).Fields[0].Detail)
		}
	case g == ByOrg && !acrossProjects:
		return "", errors.New("only operators can group by org; use project, vm or label:KEY")
	case g != ByOrg && g != ByProject && g != ByResource:
		return "", errors.New("expected project, vm or label:KEY, such as label:team; operators can also use org")
	}
	return g, nil
}

func (g Grouping) label() (key string, isLabel bool) { return strings.CutPrefix(string(g), "label:") }

// groupOf returns an interval's group, without quantities, and the nonempty key that orders the groups.
func (g Grouping) groupOf(u *hcp.UsageInterval) (group v1.UsageGroup, sortKey string) {
	switch g {
	case ByOrg:
		return v1.UsageGroup{Key: string(u.Org), Org: u.Org}, string(u.Org)
	case ByProject:
		return v1.UsageGroup{Key: string(u.Project), Org: u.Org, Project: u.Project}, string(u.Project)
	case ByResource:
		return v1.UsageGroup{Key: u.Resource, Name: u.Name, Kind: u.Kind, Org: u.Org, Project: u.Project}, u.Resource
	}
	key, _ := g.label()
	if value, has := u.Labels[key]; has {
		return v1.UsageGroup{Key: value}, "=" + value
	}
	return v1.UsageGroup{Unlabeled: true}, "~" // after all values
}
