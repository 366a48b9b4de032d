package sqlstore

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	selectMembers = `select grp, vm, cluster, host, coalesce((select zone from vms where vms.id = group_members.vm), '') from group_members `
	membersOf     = selectMembers + `where grp = $1 order by vm`
)

// incoming follows the VM's ID in the row that reserves the target host of its migration.
const incoming = "/incoming"

// checkGroups judges who enters a placement group against those in it. The group's lock
// is held: nobody enters meanwhile.
func (g *Group) checkGroups(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	for _, c := range p.Groups {
		if c.Group == "" || c.VM == "" {
			return nil, malformed("a placement group change is missing its group or VM")
		}
		if c.Standing || c.Cluster == "" {
			continue
		}
		members, err := membersIn(g.q.Query(ctx, membersOf, c.Group))
		if err != nil {
			return nil, err
		}
		others := members[:0]
		for _, m := range members {
			if m.VM != c.VM && (m.IsIncoming || !c.WithGroup) {
				others = append(others, m)
			}
		}
		if c.Pin.SpreadsZones() && !p.Inserts() { // Only a new VM can choose another zone, so only the limit applies.
			c.Crowd = len(others)
		}
		if e := c.Pin.Takes(c.GroupMember, c.Crowd, others); e != nil {
			return &persistence.Refusal{Kind: persistence.RefusedCapacity, Err: e}, nil
		}
	}
	return nil, nil
}

func membersIn(rows Rows, err error) ([]hcp.GroupMember, error) {
	return collect(rows, err, func(rows Rows) (m hcp.GroupMember, err error) {
		var key string
		err = rows.Scan((*string)(&m.Group), &key, (*string)(&m.Cluster), &m.Host, (*string)(&m.Zone))
		key, m.IsIncoming = strings.CutSuffix(key, incoming)
		m.VM = hcp.VMID(key)
		return m, err
	})
}

func (g *Group) writeGroups(ctx context.Context, p *Prepared, _ *plan) error {
	for _, c := range p.Groups {
		var err error
		if c.IsIncoming {
			c.VM += incoming
		}
		switch {
		case c.Cluster == "":
			err = g.put(ctx, nil, `delete from group_members where grp = $1 and vm = $2`, c.Group, c.VM)
		case c.Standing: // it was seen elsewhere; a VM that has left meanwhile does not come back
			err = g.put(ctx, nil, `update group_members set cluster = $1, host = $2 where grp = $3 and vm = $4`, c.Cluster, c.Host, c.Group, c.VM)
		default:
			err = g.put(ctx, nil, `insert into group_members (grp, vm, cluster, host) values ($1, $2, $3, $4)
				on conflict (grp, vm) do update set cluster = excluded.cluster, host = excluded.host`, c.Group, c.VM, c.Cluster, c.Host)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// GroupMembers lists where the VMs of placement groups are.
func (r Reads) GroupMembers(ctx context.Context, group hcp.PlacementGroupID, cluster hcp.ClusterID) ([]hcp.GroupMember, error) {
	if group != "" {
		return membersIn(r.DB.Query(ctx, membersOf, group))
	}
	return membersIn(r.DB.Query(ctx, selectMembers+
		`where grp in (select grp from group_members where cluster = $1) order by grp, vm`, cluster))
}
