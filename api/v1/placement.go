package v1

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Placement says how a place for a VM was looked for. It names no cluster and no host.
type Placement struct {
	Considered int            `json:"considered" doc:"Number of placement targets considered: each cluster or pool in the zones"`
	Fits       int            `json:"fits" doc:"Number of placement targets that can host the VM"`
	Refused    map[string]int `json:"refused" doc:"Number of rejected placement targets, by reason"`
}

func (p Placement) String() string {
	text := fmt.Sprintf("%d of %d placement targets fit", p.Fits, p.Considered)
	var why []string
	for _, reason := range slices.Sorted(maps.Keys(p.Refused)) {
		why = append(why, fmt.Sprintf("%s %d", reason, p.Refused[reason]))
	}
	if len(why) > 0 {
		text += "; rejected: " + strings.Join(why, ", ")
	}
	return text
}

// CreatePlacementGroup makes a group for VMs that are to be apart, or together.
type CreatePlacementGroup struct {
	Name string        `json:"name" minLength:"1" doc:"Unique within the project"`
	Rule hcp.GroupRule `json:"rule" enum:"anti_affinity,affinity,zone_anti_affinity" doc:"anti_affinity places each VM on a different host; affinity places all VMs on the same host; zone_anti_affinity spreads the VMs evenly over zones"`
	Soft bool          `json:"soft,omitempty" doc:"Apply the rule on a best-effort basis, so that it never causes a VM to be rejected"`

	MaxPerZone int `json:"max_per_zone,omitempty" minimum:"1" maximum:"10000" doc:"VM limit per zone for zone_anti_affinity. Defaults to 1"`
}

// PlacementGroup is a group with those in it.
type PlacementGroup struct {
	ID        hcp.PlacementGroupID `json:"id"`
	LRN       string               `json:"lrn"`
	Name      string               `json:"name"`
	Rule      hcp.GroupRule        `json:"rule" enum:"anti_affinity,affinity,zone_anti_affinity"`
	Soft      bool                 `json:"soft"`
	Compliant bool                 `json:"compliant" doc:"Whether the current placement of the VMs satisfies the rule"`
	Members   []GroupMember        `json:"members" nullable:"false"`
	CreatedAt time.Time            `json:"created_at"`

	MaxPerZone int `json:"max_per_zone,omitempty" doc:"With zone_anti_affinity, the most VMs in one zone. Absent means 1"`
}

// GroupMember is one VM of a placement group.
type GroupMember struct {
	VM     hcp.VMID `json:"vm"`
	Name   string   `json:"name,omitempty" doc:"Name of the VM. Omitted in lists"`
	Breaks bool     `json:"breaks" doc:"Whether the VM's current host or zone violates the rule"`
	Zone   string   `json:"zone,omitempty" doc:"Name of the VM's zone. Omitted in lists"`
}

// ZoneCapacity says how many more VMs of one flavor a zone takes.
type ZoneCapacity struct {
	Zone     string        `json:"zone"`
	Flavor   string        `json:"flavor"`
	Fits     int           `json:"fits" doc:"Number of additional VMs that fit, up to the requested count"`
	Clusters []ClusterRoom `json:"clusters" nullable:"false"`
}

// ClusterRoom is the part of one cluster in it.
type ClusterRoom struct {
	ID      hcp.ClusterID `json:"id"`
	Name    string        `json:"name"`
	Limit   hcp.Sizes     `json:"limit" doc:"Allocatable capacity: total capacity with overcommit, minus the usage of unmanaged VMs"`
	Claimed hcp.Sizes     `json:"claimed"`
	Fits    int           `json:"fits"`
	Reason  string        `json:"reason,omitempty" doc:"Why no more VMs fit"`
}
