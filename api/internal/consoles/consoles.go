package consoles

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// tokenTTL is how long a console's token waits for somebody who connects with it.
const tokenTTL = time.Minute

// consoleRecord is a console, from the call that asked for it until nobody can come
// back to it. It belongs to no actor: its version makes its token good once.
type consoleRecord struct {
	ID      hcp.ConsoleID   `json:"id"`
	Type    hcp.ConsoleType `json:"type"`
	VM      hcp.VMID        `json:"vm"`
	Name    string          `json:"name"`
	Region  string          `json:"region"`
	Org     hcp.OrgID       `json:"org"`
	Project hcp.ProjectID   `json:"project"`
	// Slot is the record's unique name; see freeConsoleSlot. The previous release leaves it empty.
	Slot string `json:"slot,omitempty"`
	// Caller asked for it; the token speaks for nobody else.
	Caller    auth.Identity `json:"caller"`
	CreatedAt time.Time     `json:"created_at"`
	EndsAt    time.Time     `json:"ends_at"`
	Clock     clock.Mark    `json:"clock,omitzero"` // see onClock

	// Hash is of the only token that opens it now; nil: none does. It is good until
	// ExpiresAt, and while somebody is connected.
	Hash      []byte    `json:"hash,omitempty"`
	ExpiresAt time.Time `json:"expires_at"`

	// Node carries it to Source since ConnectedAt; zero: nobody is connected.
	Node        string        `json:"node,omitempty"`
	Source      string        `json:"source,omitempty"`
	ConnectedAt time.Time     `json:"connected_at,omitzero"`
	Request     hcp.RequestID `json:"request,omitempty"`
	Trace       string        `json:"trace,omitempty"`
}

func (s *Handlers) consoleRoutes() []rest.Route {
	tenant := hcp.ScopeTenant
	list, end := v1.Page[v1.ConsoleSession]{}, "End any user's console session"
	return []rest.Route{
		{
			ID:           "vms.console",
			Method:       "POST",
			Path:         rest.VMPath + "/console",
			Action:       auth.VMConsole,
			Scope:        tenant,
			Audit:        rest.AuditOwn,
			CLI:          "vm console",
			Summary:      "Open the graphical or serial console of a running VM",
			Body:         v1.OpenConsole{},
			BodyOptional: true,
			Answer:       v1.Console{},
			Status:       201,
			Handle:       rest.Bound(s.createConsole),
		},
		{
			ID:      "consoles.list",
			Method:  "GET",
			Path:    rest.TenantPath + "/consoles",
			Action:  auth.VMConsoles,
			Scope:   tenant,
			CLI:     "console list",
			Summary: "List the project's console sessions, oldest first",
			Answer:  list,
			Handle:  rest.Bound(s.listConsoles),
		},
		rest.ItemRoute("consoles.get", rest.TenantPath+"/consoles/{console}", auth.VMConsoles, "console get", "Show a console session",
			v1.ConsoleSession{}, rest.Bound(s.getConsole)),
		{
			ID:      "consoles.end",
			Method:  "DELETE",
			Path:    rest.TenantPath + "/consoles/{console}",
			Action:  auth.VMEndConsole,
			Scope:   tenant,
			Audit:   rest.AuditOwn,
			CLI:     "console end",
			Summary: end,
			Handle:  rest.Bound(s.endConsole),
		},
		{
			ID:      "consoles.connect",
			Method:  "GET",
			Path:    "/v1/consoles/{console}",
			Action:  auth.ConsoleConnect,
			CLI:     "vm console",
			Socket:  true,
			Summary: "Connect to a console with its token",
			Handle:  rest.Bound(s.connectConsole),
		},
		rest.OpsRoute("ops.vms.rdp_console", "POST", "/vms/{vm}/rdp-console", auth.OpsRDPConsole, "vm console",
			"Open an RDP tunnel to the console of a running Hyper-V VM", nil, v1.Console{}, rest.Bound(s.createRDPConsole)),
		rest.OpsRoute("ops.consoles.list", "GET", "/consoles", auth.OpsConsoles, "console list",
			"List the console sessions of all projects, oldest first", nil, list, rest.Bound(s.listConsoles)),
		rest.OpsRoute("ops.consoles.get", "GET", "/consoles/{console}", auth.OpsConsoles, "console get", "Show a console session of any project",
			nil, v1.ConsoleSession{}, rest.Bound(s.getConsole)),
		rest.OpsRoute("ops.consoles.end", "DELETE", "/consoles/{console}", auth.OpsEndConsole, "console end", end, nil, nil,
			rest.Bound(s.endConsole)),
	}
}

// newToken makes what opens a console, and what is kept of it. It has 32 random bytes,
// so that one round of SHA-256 is enough.
func newToken() (token string, hash []byte) {
	b := make([]byte, 32)
	rand.Read(b)
	token = base64.RawURLEncoding.EncodeToString(b)
	return token, hashToken(token)
}

func hashToken(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

func (s *Handlers) createConsole(c *rest.Call) (rest.Answer, error) {
	in := v1.OpenConsole{Type: hcp.ConsoleVNC}
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err == nil {
		err = hcp.Call{Scope: c.Identity.Scope}.CheckPart("VM", k.VM.Project, k.VM.Parent)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	if in.Type == hcp.ConsoleWebMKS {
		in.Type = hcp.ConsoleVNC
	}
	needs, known := in.Type.Needs()
	if !known {
		return rest.Answer{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the console type %q is not supported", in.Type).
			WithHint("use vnc, spice or serial; hcpctl zone capabilities shows which are available")
	}
	if _, err := s.Needs(c, k, needs); err != nil {
		return rest.Answer{}, err
	}
	if in.Type == hcp.ConsoleRDP {
		return rest.Answer{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the RDP console is available only to operators").
			WithHint("use the console type vnc, which opens in a browser")
	}
	return s.issueConsole(c, k, in.Type)
}

// issueConsole stores a console and responds with its token.
func (s *Handlers) issueConsole(c *rest.Call, k hcp.Known, typ hcp.ConsoleType) (rest.Answer, error) {
	if err := hasConsole(k); err != nil {
		return rest.Answer{}, err
	}
	if typ == hcp.ConsoleSPICE { // machines that are older than the cluster's SPICE have none: better said now than to a viewer
		far, err := s.Consoles.OpenConsole(c.Ctx, k.VM.Cluster, k.VM.ID, *k.VM.Ref, typ)
		if err != nil {
			return rest.Answer{}, err
		}
		_ = far.Close()
	}
	release, err := s.consoleTurns.Take(c.Ctx, string(k.VM.Project))
	if err != nil {
		return rest.Answer{}, err
	}
	defer release()
	for {
		slot, err := freeConsoleSlot(s.Server, c, k.VM.Project)
		if err != nil {
			return rest.Answer{}, err
		}
		if a, err := storeConsole(s.Server, c, k, typ, slot); err == nil || hcp.AsError(err).Reason != "name_taken" {
			return a, err
		}
	}
}

// freeConsoleSlot returns the lowest slot that no console of the project has. A slot is the unique name
// of a console's record, so the store enforces the limit even if several nodes issue consoles at once.
func freeConsoleSlot(s *rest.Server, c *rest.Call, project hcp.ProjectID) (string, error) {
	have, err := s.Store.ListRecords(c.Ctx, persistence.RecordConsole, string(project))
	if err != nil {
		return "", err
	}
	if len(have) >= s.Limits.Fairness.Consoles {
		return "", hcp.Errorf(hcp.CodeRateLimited, "too_many_consoles", "the project has reached its limit of console sessions (%d open)", len(have)).
			WithHint("end a session (see hcpctl console list), or wait a minute for unused tokens to expire").
			WithDetail("limit", "consoles").WithDetail("scope", "project").WithRetryAfter(time.Minute)
	}
	taken := make(map[string]bool, len(have))
	for _, r := range have {
		taken[r.Name] = true
	}
	for n := 0; ; n++ {
		if slot := catalog.NameInProject(project, strconv.Itoa(n)); !taken[slot] {
			return slot, nil
		}
	}
}

func storeConsole(s *rest.Server, c *rest.Call, k hcp.Known, typ hcp.ConsoleType, slot string) (rest.Answer, error) {
	now := c.Now()
	rec := consoleRecord{
		ID:        rest.NewID[hcp.ConsoleID](s, hcp.KindConsole),
		Type:      typ,
		VM:        k.VM.ID,
		Name:      k.VM.Name,
		Region:    k.VM.Region,
		Org:       k.VM.Org,
		Project:   k.VM.Project,
		Slot:      slot,
		Caller:    c.Identity,
		CreatedAt: now,
		EndsAt:    now.Add(s.Limits.Console),
		ExpiresAt: now.Add(tokenTTL),
	}
	_, rec.Clock = clock.StepsSince(s.Clock, rec.Clock)
	var token string
	token, rec.Hash = newToken()
	put, err := rest.Record(persistence.RecordConsole, string(rec.ID), slot, string(rec.Project), 0, rec)
	if err != nil {
		return rest.Answer{}, err
	}
	base := c.Base()
	out := v1.Console{ID: rec.ID, Type: rec.Type, ExpiresAt: rec.ExpiresAt, EndsAt: rec.EndsAt,
		Socket: "ws" + strings.TrimPrefix(base, "http") + "/v1/consoles/" + string(rec.ID)}
	if rec.Type == hcp.ConsoleRDP {
		out.PreconnectionBlob = k.VM.Ref.ID
	} else if rec.Type != hcp.ConsoleSPICE { // for which there is no page
		out.URL = base + "/console/" + string(rec.Type) + "#"
	}
	shown := out
	shown.Token = token
	if out.URL != "" {
		shown.URL += url.Values{"id": {string(rec.ID)}, "vm": {rec.Name}, "token": {token}, "ends": {rec.EndsAt.UTC().Format(time.RFC3339)}}.Encode()
	}
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{put},
		Subject: rec.lrn(),
		Status:  http.StatusCreated,
		Body:    out,
		Shown:   shown,
	})
}

// hasConsole refuses a VM whose machine has nothing to show.
func hasConsole(k hcp.Known) error {
	switch power := k.View().Power; {
	case power == hcp.PowerUnknown:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the VM's hypervisor is unreachable")
	case k.VM.Ref == nil || power != hcp.PowerRunning && power != hcp.PowerPaused:
		return hcp.Errorf(hcp.CodeConflict, "not_running", "the VM is not running, so it has no console").WithHint("start the VM first")
	}
	return nil
}

func (r consoleRecord) lrn() string { return hcp.LRNOfVM(r.Region, r.Project, r.VM) }

func (r consoleRecord) view() v1.ConsoleSession {
	v := v1.ConsoleSession{ID: r.ID, Type: r.Type, VM: r.VM, Name: r.Name, Project: r.Project, Subject: r.Caller.Subject, Source: r.Source, CreatedAt: r.CreatedAt, EndsAt: r.EndsAt}
	if !r.ConnectedAt.IsZero() {
		v.ConnectedAt = &r.ConnectedAt
	}
	return v
}

// isOver reports whether nobody is connected and nobody can be.
func (r consoleRecord) isOver(now time.Time) bool {
	return r.ConnectedAt.IsZero() && !now.Before(r.ExpiresAt)
}

// listConsoles serves both scopes.
func (s *Handlers) listConsoles(c *rest.Call) (rest.Answer, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordConsole, string(c.Project.ID))
	if err != nil {
		return rest.Answer{}, err
	}
	out := v1.Page[v1.ConsoleSession]{Items: []v1.ConsoleSession{}}
	for _, r := range records {
		row, err := s.tickets.Decode(r)
		if err != nil {
			return rest.Answer{}, err
		}
		if !row.Value.isOver(c.Now()) {
			out.Items = append(out.Items, row.Value.view())
		}
	}
	return rest.OK(out)
}

// endConsole serves both scopes. Whoever carries the console notices that its record
// is gone.
func (s *Handlers) endConsole(c *rest.Call) (rest.Answer, error) {
	r, err := s.theConsole(c)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.views.look(r.Value.ID)
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rest.DropRecord(persistence.RecordConsole, r.ID, "", r.Version)},
		Subject: r.Value.lrn(), Status: http.StatusNoContent})
}

// theConsole reads the console in the path. A tenant finds only those of the project.
func (s *Handlers) theConsole(c *rest.Call) (r rest.Row[consoleRecord], err error) {
	ref, err := c.ParamRef("console", "console")
	if err != nil {
		return r, err
	}
	r, err = s.tickets.Fresh(c.Ctx, ref)
	if err == nil && c.Project.ID != "" && r.Value.Project != c.Project.ID {
		err = hcp.NotFound("console")
	}
	return r, err
}

// getConsole serves both scopes.
func (s *Handlers) getConsole(c *rest.Call) (rest.Answer, error) {
	r, err := s.theConsole(c)
	if err == nil && r.Value.isOver(c.Now()) {
		err = hcp.NotFound("console")
	}
	return rest.OKOr(r.Value.view(), err)
}
