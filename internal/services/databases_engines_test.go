package services_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/databases"
)

func TestAnEngineGetsItsOwnMembersAndRefusesWhatItLacks(t *testing.T) {
	t.Parallel()
	for engine, c := range map[string]struct {
		port                                   int
		verifier, reserved, parameter, logical string
	}{
		"mongodb": {27017, "SCRAM-SHA-256$15000:", "local", "cursorTimeoutMillis", ""},
		"mysql":   {3306, "*", "root", "innodb_lock_wait_timeout", "engine_lacks_feature"},
	} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			w := &databaseWorld{playedWorld: newPlayedWorld(t, services.All(), engine, databases.KindDatabase), leader: "m1"}
			w.play = w.playAgents
			create := func(want, name, field string, value any) {
				t.Helper()
				b := body{"engine": engine, "subnet": "db", "flavor": "large", "storage_gib": 2, "members": 1}
				b[field] = value
				w.run(want, "database create "+name, b)
			}
			create("engine_lacks_feature", "orders", "extensions", []string{"pg_trgm"})
			create("invalid_parameter", "orders", "parameters", body{"work_mem": "8MB"})
			create("flavor_too_small", "orders", "flavor", "small")
			create("", "orders", "parameters", body{c.parameter: "1000"})
			w.run("", "database-user create shop", body{"database": "orders"})
			w.run("invalid_name", "database-user create "+c.reserved, body{"database": "orders"})
			w.run(c.logical, "logical-database create shop", body{"database": "orders"})

			a := w.agent("m1")
			if a.document.Service != engine || !slices.Equal(a.document.Network.Ports, []int{c.port}) {
				t.Errorf("the member runs %s on %v", a.document.Service, a.document.Network.Ports)
			}
			if got := a.config.Users["shop"]; !strings.HasPrefix(got, c.verifier) {
				t.Errorf("the user has the verifier %q", got)
			}

			other := body{"engine": "postgres", "subnet": "db", "flavor": "small", "storage_gib": 1, "restore_from": "orders"}
			w.run("other_engine", "database create copy", other)
		})
	}
}
