package guest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
)

const gateEnvFile, usersFile = member.ConfigDir + "/gate.env", member.ConfigDir + "/users.json"

// probeUser can log in only through the socket.
const probeUser = "hcp_probe"

// The types of tablets.
const primaryTablet, replicaTablet = "PRIMARY", "REPLICA"

// access says who may connect. The primary stores it with the data, so a member that has missed a document does not undo it.
type access struct {
	Users    map[string]string `json:"users"`
	IsClosed bool              `json:"closed"`
}

func accessOf(s *member.Spec) string {
	text, _ := json.Marshal(access{Users: s.Users, IsClosed: s.IsClosed}) // Its fields always encode.
	return string(text)
}

// gate is how vtgate runs. It is zero while vtgate is stopped.
type gate struct{ tabletType, certificate, access string }

// logins is the format of usersFile.
type logins map[string][]login

type login struct {
	Verifier   string `json:"MysqlNativePassword"`
	UserData   string
	SourceHost string `json:",omitempty"`
}

// tendGate starts, changes or stops vtgate, as the newest view demands.
func (e *engine) tendGate(ctx context.Context) error {
	e.gateMu.Lock()
	defer e.gateMu.Unlock()
	v := e.current()
	wanted := v.wantedGate()
	if v.isGateRight() {
		return nil
	}
	if wanted.tabletType != v.gate.tabletType {
		e.update(func(v *view) { v.gate, v.isGateKnown = gate{}, false })
	}
	var err error
	if wanted == (gate{}) {
		err = member.Systemctl(ctx, "stop", gateUnit)
	} else {
		err = e.openGate(ctx, wanted, v.spec.Secret)
	}
	e.update(func(v *view) {
		v.hasTendedGate, v.isGateKnown = true, err == nil
		if v.isGateKnown {
			v.gate = wanted
		}
	})
	return err
}

// openGate compares with the files, so that clients do not notice a restart of the agent.
func (e *engine) openGate(ctx context.Context, g gate, secret string) error {
	var a access
	if err := json.Unmarshal([]byte(g.access), &a); err != nil {
		return err
	}
	// The probe's password changes with the users, so a login shows that vtgate has loaded them.
	password := member.Digest(secret, g.access)
	users := logins{probeUser: {{Verifier: mysql.Engine().Verifier(password, nil), UserData: probeUser, SourceHost: "localhost"}}}
	for name, verifier := range a.Users {
		users[name] = []login{{Verifier: verifier, UserData: name}}
	}
	variables := fmt.Sprintf("TABLET_TYPE=%s\nCERTIFICATE=%s\n", g.tabletType, g.certificate)
	// Only a restart ends the sessions of a deleted user.
	if old, _ := os.ReadFile(gateEnvFile); string(old) != variables || losesUser(users) {
		if err := member.Systemctl(ctx, "stop", gateUnit); err != nil {
			return err
		}
	}
	text, _ := json.Marshal(users) // Its fields always encode.
	if err := errors.Join(account.WriteFile(gateEnvFile, variables), account.WriteFile(usersFile, string(text))); err != nil {
		return err
	}
	if g.tabletType == primaryTablet && member.Systemctl(ctx, "is-active", gateUnit) != nil {
		if err := e.endOrphans(ctx); err != nil {
			return err
		}
	}
	if err := member.Systemctl(ctx, "reload-or-restart", gateUnit); err != nil {
		return err
	}
	probe := open("unix", gateSocket, probeUser, func(c *driver.Config) { c.Passwd, c.DBName = password, "app" })
	defer func() { _ = probe.Close() }()
	return e.chores.Await(ctx, 30*time.Second, "vtgate to serve", func() (bool, error) {
		if e.current().wantedGate() != g {
			return false, inProgress("role_changing", "the member's role is changing")
		}
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		return execute(ctx, probe, "SELECT @@server_id") == nil, nil
	})
}

// endOrphans restarts vttablet if a tenant has a lock although vtgate is stopped. vtgate does not always finish its rollbacks
// before it exits, and vttablet would keep those transactions for an hour.
func (e *engine) endOrphans(ctx context.Context) error {
	lock, err := queryRow(ctx, e.db, `SELECT 1 FROM performance_schema.metadata_locks
		JOIN performance_schema.threads ON thread_id = owner_thread_id WHERE processlist_user = 'vitess' LIMIT 1`)
	if lock == nil {
		return err
	}
	e.log.Warn("killing vttablet, because it has transactions without a client")
	return member.Systemctl(ctx, "kill", "--signal=KILL", tabletUnit)
}

func losesUser(next logins) bool {
	var previous logins
	text, _ := os.ReadFile(usersFile)
	_ = json.Unmarshal(text, &previous) // Without the file, vtgate has not run.
	for name := range previous {
		if next[name] == nil {
			return true
		}
	}
	return false
}
