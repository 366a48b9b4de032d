package sqlstore

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/persistence"
)

// metaSite, followed by a node's name, names the row of meta that says where the node runs. It is
// not a column of members, so that releases without zones keep their schema.
const metaSite = "member_site:"

type memberSite struct {
	// Incarnation keeps the row from describing an older release that joins under the same name.
	Incarnation int64                `json:"incarnation"`
	Zone        string               `json:"zone,omitempty"`
	NATS        persistence.NATSRole `json:"nats,omitempty"`
}

func putSite(ctx context.Context, q Querier, j persistence.Joining, incarnation int64) error {
	if j.Zone == "" && j.NATS == "" {
		_, err := q.Exec(ctx, `delete from meta where name = $1`, metaSite+j.Node)
		return err
	}
	value, err := json.Marshal(memberSite{Incarnation: incarnation, Zone: j.Zone, NATS: j.NATS})
	if err != nil {
		return err
	}
	return putMeta(ctx, q, metaSite+j.Node, string(value))
}

// readSite leaves the site unknown if its row is unreadable, because membership must not depend on it.
func readSite(m *persistence.Member, value string) {
	var site memberSite
	if value != "" && json.Unmarshal([]byte(value), &site) == nil && site.Incarnation == m.Incarnation {
		m.Zone, m.NATS = site.Zone, site.NATS
	}
}
