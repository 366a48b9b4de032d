package harness

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/packjson"
)

// hexBody is an expression for the column body that survives the SQL clients' CSV output.
func (p *ControlPlane) hexBody() string {
	if p.opt.Embedded {
		return "hex(body)"
	}
	return "encode(convert_to(body, 'UTF8'), 'hex')"
}

func decodeBody(hexBody string) ([]byte, error) {
	stored, err := hex.DecodeString(hexBody)
	if err != nil {
		return nil, err
	}
	return packjson.Unpack(stored)
}

// UnpackJobs rewrites the unfinished jobs in the PostgreSQL store as plain JSON, so that a test can edit them.
func (p *ControlPlane) UnpackJobs() error {
	rows, err := p.rows("select id, " + p.hexBody() + " from jobs where final = 0")
	for _, r := range rows {
		body, err := decodeBody(r[1])
		if err == nil {
			err = p.Exec(fmt.Sprintf("update jobs set body = convert_from(decode('%x', 'hex'), 'UTF8') where id = '%s'", body, r[0]))
		}
		if err != nil {
			return err
		}
	}
	return err
}

// wrongCounters describes the quota counters of organizations and projects that differ from the sum of their holds.
func (p *ControlPlane) wrongCounters() (wrong []string, err error) {
	rows, err := p.rows(`select '', org, resource, sum(amount) from quota_holds group by org, resource
		union all select '', project, resource, sum(amount) from quota_holds group by project, resource
		union all select scope, id, resource, used from quota_counters where scope in ('org', 'project') order by 1`)
	held := map[[2]string]int{}
	for _, r := range rows {
		scope, id, resource := r[0], r[1], r[2]
		n, _ := strconv.Atoi(r[3])
		if scope != "" {
			if sum := held[[2]string{id, resource}]; sum != n {
				wrong = append(wrong, fmt.Sprintf("the %s %s counts %d %s, its holds add up to %d", scope, id, n, resource, sum))
			}
			continue
		}
		for part := range strings.FieldsSeq(resource) { // A compact hold is a bundle such as "vms=1 vcpus=2".
			name, size, _ := strings.Cut(part, "=")
			each, _ := strconv.Atoi(size)
			held[[2]string{id, name}] += n * max(each, 1)
		}
	}
	return wrong, err
}
