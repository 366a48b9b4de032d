package harness

import (
	"fmt"
	"slices"
	"strings"
)

// kept are tables with a column vm whose rows outlive the VM on purpose.
var kept = []string{"audit", "events", "idempotency", "jobs", "vm_labels"}

// Leaks names what is held for nobody, as the store has it: holds and claims of VMs
// that are gone, counters that differ from what they count, turns that no job has,
// and leases of nodes that do not live. Call it at rest.
func (p *ControlPlane) Leaks() (leaks []string, err error) {
	questions := []string{
		`select 'VM ' || v.id || ' (' || v.state || ') must hold ' || case v.quota_class when 1 then 'its sizes' else 'nothing' end || ' and has ' || count(h.vm) || ' quota holds'
		from vms v left join quota_holds h on h.vm = v.id
		group by v.id, v.state, v.quota_class having (v.quota_class = 1) <> (count(h.vm) > 0)`,
		`select 'VM ' || v.id || ' (' || v.state || ') still has the turn of job ' || v.turn_job || ', which is ' || coalesce(j.state, 'not there')
		from vms v left join jobs j on j.id = v.turn_job where v.turn_job <> '' and (j.id is null or j.final = 1)`,
		`select 'VM ' || v.id || ' (' || v.state || ') is still in ' || v.activity
		from vms v where v.activity <> '' and not exists (select 1 from jobs j where j.vm = v.id and j.final = 0)`,
		`select 'the name of VM ' || v.id || ' is taken, and it is gone' from vms v where v.gone = 1 and v.holds_name = 1`,
		`select 'cluster ' || c.name || ' is held by ' || c.holder || '/' || c.holder_incarnation || ', which is no member'
		from clusters c left join members m on m.node = c.holder and m.incarnation = c.holder_incarnation and m.gone = 0
		where c.deleted = 0 and c.holder <> '' and m.node is null`,
		`select 'the node ' || node || ' has a lease and is none of ours' from members where gone = 0 and node not in (` + p.memberNames() + `)`,
	}
	if leaks, err = p.wrongCounters(); err != nil {
		return nil, err
	}
	ofVMs, err := p.tablesOfVMs()
	if err != nil {
		return nil, err
	}
	for _, table := range ofVMs {
		questions = append(questions, fmt.Sprintf(`select '%s has a row of VM ' || t.vm || ', which is ' || coalesce(v.state, 'not there')
			from %s t left join vms v on v.id = t.vm where (v.id is null or v.gone = 1)
			and t.vm not in (select id from resources union select id from records where kind in ('image', 'lost_record'))
			and not exists (select 1 from records h where h.kind = 'address_hold'
				and substr(h.id, length(h.id) - length(t.vm) + 1) = t.vm)`, table, table))
	}
	for _, question := range questions {
		rows, err := p.rows(question)
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			leaks = append(leaks, r[0])
		}
	}
	for _, s := range p.Sims {
		list, err := s.Control.List(p.Context())
		if err != nil {
			return nil, err
		}
		for _, v := range list.Volumes {
			if v.Machine == "" {
				leaks = append(leaks, fmt.Sprintf("%s has the volume %s, which nothing uses", s.Cluster, v.ID))
			}
		}
	}
	return leaks, nil
}

// tablesOfVMs are all tables that keep something by VM and must forget it with the
// VM: also those that are not made yet.
func (p *ControlPlane) tablesOfVMs() (tables []string, err error) {
	query := "select table_name from information_schema.columns where column_name = 'vm' and table_schema = 'public' order by 1"
	if p.opt.Embedded {
		query = "select m.name from sqlite_master m, pragma_table_info(m.name) c where m.type = 'table' and c.name = 'vm' order by 1"
	}
	rows, err := p.rows(query)
	for _, r := range rows {
		if !slices.Contains(kept, r[0]) {
			tables = append(tables, r[0])
		}
	}
	if err == nil && !slices.Contains(tables, "quota_holds") {
		err = fmt.Errorf("the tables that keep something by VM are %v: where are the quota holds?", tables)
	}
	return tables, err
}

// memberNames is a list for SQL; an embedded node has the name that hcpd gives it.
func (p *ControlPlane) memberNames() string {
	if p.opt.Embedded {
		return "'hcp-1'"
	}
	var names []string
	for _, n := range p.Nodes {
		names = append(names, "'"+n.Name+"'")
	}
	return strings.Join(names, ", ")
}
