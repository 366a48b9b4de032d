package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/events/securityalert"
	"github.com/lotuscloud/hcp/persistence"
)

// tokenTTL is how long the tokens that hcpd itself hands out live.
const tokenTTL = 30 * 24 * time.Hour

// adminSubject is who the admin token speaks for.
const adminSubject = region.Admin

// readyFile is what scripts and tests read once hcpd serves.
type readyFile struct {
	URL          string `json:"url"`
	AdminURL     string `json:"admin_url"`
	Token        string `json:"token"`
	OpsToken     string `json:"ops_token"`
	Project      string `json:"project"`
	OtherToken   string `json:"other_token"`
	OtherProject string `json:"other_project"`
	SimURL       string `json:"sim_url"`
	EventsURL    string `json:"events_url,omitempty"`
}

// firstRun makes the admin's token, with --dev the world to try, says where
// hcpd is, and reports it ready.
func (p *plane) firstRun(ctx context.Context, stdout, stderr io.Writer, admin *admin) error {
	for _, role := range []string{auth.CloudOperator, auth.InfraAdmin, auth.SecurityAuditor} {
		if err := p.bind(ctx, hcp.RoleBinding{Subject: adminSubject, Role: role, Scope: hcp.ScopeOps}); err != nil {
			return err
		}
	}
	if err := p.welcomeAdmin(ctx); err != nil {
		return err
	}
	ops, err := p.issuer.Issue(adminSubject, hcp.ScopeOps, tokenTTL)
	if err != nil {
		return err
	}
	tokenPath := filepath.Join(p.cfg.Data, "admin.token")
	if err := writeFile(tokenPath, []byte(ops+"\n")); err != nil {
		return fmt.Errorf("cannot write the admin token: %w", err)
	}
	ready := readyFile{URL: p.apiURL, AdminURL: p.adminURL, OpsToken: ops, EventsURL: p.eventsURL()}
	if p.cfg.Dev {
		if err := p.devWorld(ctx, &ready); err != nil {
			return err
		}
		greetDev(stdout, ready)
		p.printConsoleLink(ctx, stdout, ready)
	} else {
		fmt.Fprintf(stdout, "HCP is listening at %s\nThe operator token is in %s:\n  export HCP_SERVER=%s HCP_TOKEN_FILE=%s\n  hcpctl cluster list\n",
			ready.URL, tokenPath, ready.URL, tokenPath)
	}
	admin.setReady(true) // before the file: a script that waits for it may call /readyz at once
	if p.cfg.ReadyFile == "" {
		return nil
	}
	body, err := json.MarshalIndent(ready, "", "  ")
	if err == nil {
		err = writeReadyFile(p.cfg.ReadyFile, append(body, '\n'), stdout, stderr)
	}
	if err != nil {
		return fmt.Errorf("cannot write the ready file: %w", err)
	}
	return nil
}

// welcomeAdmin gives the admin's access back if somebody took it away: the token that
// each start writes is the way in when there is no other. What was signed out stays so.
func (p *plane) welcomeAdmin(ctx context.Context) error {
	for try := 1; ; try++ {
		r, err := p.store.GetRecord(ctx, persistence.RecordSubject, adminSubject)
		if hcp.IsCode(err, hcp.CodeNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		var admin hcp.Subject
		if err := json.Unmarshal(r.Body, &admin); err != nil {
			return fmt.Errorf("the stored record of %s cannot be read: %w", adminSubject, err)
		}
		now := p.clock.Now()
		if !admin.Disabled && !admin.TokensFrom.After(now) {
			return nil
		}
		admin.Disabled, admin.TokensFrom, admin.Reason = false, now, "hcpd started, and wrote a new token"
		if r.Body, err = json.Marshal(admin); err != nil {
			return err
		}
		err = p.keep(ctx, persistence.RecordChange{Record: r})
		if refusal, ok := persistence.RefusalOf(err); ok && refusal.Kind == persistence.RefusedVersion && try < 5 {
			continue // another node that starts was faster
		}
		return err
	}
}

func greetDev(w io.Writer, r readyFile) {
	fmt.Fprintf(w, `HCP is at %[1]s (development mode: anyone on this computer who sees these tokens can use them)

Zone "local" is simulated, and so are its images (%[2]s).
Its VMs run no operating system.

To work as a tenant in project %[3]s:
  export HCP_SERVER=%[1]s HCP_PROJECT=%[3]s HCP_TOKEN=%[4]s
  hcpctl vm create web-1 --image tiny --flavor tiny --zone local
  hcpctl vm list

To work as the operator, in another terminal:
  export HCP_SERVER=%[1]s HCP_TOKEN=%[5]s
  hcpctl cluster list

To inject faults with hcpctl sim:
  export HCP_SIM=%[6]s

API reference: %[1]s/docs
Manual: %[1]s/docs/
`, r.URL, strings.Join(slices.Sorted(maps.Keys(devImages())), ", "), r.Project, r.Token, r.OpsToken, r.SimURL)
}

// keep writes records of the first run, again while the store is slow or away: a start does
// not fail for a disk that is busy for a moment. A repeat of what was written after all is
// refused as known already, which all callers take for done.
func (p *plane) keep(ctx context.Context, changes ...persistence.RecordChange) error {
	until := p.clock.Now().Add(patience)
	ticks, stop := p.clock.NewTicker(300 * time.Millisecond)
	defer stop()
	for {
		err := p.commitWithAlerts(ctx, changes)
		isPassing := errors.Is(err, persistence.ErrUnknownOutcome) || hcp.IsCode(err, hcp.CodeUnavailable) && !region.IsReadOnly(err)
		if !isPassing || p.clock.Now().After(until) {
			return err
		}
		p.log.Warn("the store is slow; retrying a startup write", slog.Any("err", err))
		select {
		case <-ticks:
		case <-ctx.Done():
			return err
		}
	}
}

// commitWithAlerts reports that a start has given the admin's access back. The grants of a new installation, which has no
// events yet, raise no alert.
func (p *plane) commitWithAlerts(ctx context.Context, changes []persistence.RecordChange) error {
	commit := persistence.Commit{Records: changes}
	last, err := p.store.LastPosition(ctx)
	if err == nil && last > 0 {
		commit.Events, err = securityalert.Grants{Store: p.store, NewID: p.ids.New, Actor: "hcp", Now: p.clock.Now()}.Alerts(ctx, changes)
	}
	if err != nil {
		return err
	}
	return region.Commit(ctx, p.store, commit)
}

// isKnown: a record of that name is there, or this very one, which an earlier try has written.
// A region that cannot write such a record has it from the home region.
func isKnown(err error) bool {
	if region.IsReadOnly(err) {
		return true
	}
	refusal, ok := persistence.RefusalOf(err)
	return ok && (refusal.Kind == persistence.RefusedName || refusal.Kind == persistence.RefusedVersion)
}

// put inserts a catalogue record unless one of that name is there; it returns the
// record that is.
func (p *plane) put(ctx context.Context, r persistence.Record) (persistence.Record, error) {
	err := p.keep(ctx, persistence.RecordChange{Record: r})
	if isKnown(err) {
		return p.store.GetRecord(ctx, r.Kind, r.Name)
	}
	return r, err
}

func (p *plane) bind(ctx context.Context, b hcp.RoleBinding) error {
	b.ID = p.ids.New(hcp.KindBinding)
	r, err := auth.BindingRecord(b)
	if err != nil {
		return err
	}
	err = p.keep(ctx, persistence.RecordChange{Record: r})
	if isKnown(err) {
		old, err := p.store.GetRecord(ctx, persistence.RecordBinding, r.Name)
		if err != nil {
			return err
		}
		var before hcp.RoleBinding
		if err := json.Unmarshal(old.Body, &before); err != nil || before.ExpiresAt == nil {
			return err // it is bound already
		}
		err = p.keep(ctx, persistence.RecordChange{Record: old, Delete: true}, persistence.RecordChange{Record: r})
		if isKnown(err) {
			return nil
		}
		return err
	}
	return err
}

// record encodes a catalogue row.
func record[T any](kind persistence.RecordKind, id, name, parent string, v T) (persistence.Record, error) {
	body, err := json.Marshal(v)
	return persistence.Record{Kind: kind, ID: id, Name: name, Parent: parent, Body: body}, err
}

// patience is how long a hypervisor may take to be looked at for the first time:
// a libvirt that has just started asks each QEMU what it can do.
const patience = time.Minute

// answerWithin is how long a hypervisor that refuses at once is asked again.
const answerWithin = 10 * time.Second

// do sends a command as hcpd itself.
func (p *plane) do(ctx context.Context, c hcp.Command) (hcp.Answer, error) {
	c.ID = hcp.CommandID(p.ids.New(hcp.KindCommand))
	c.Call = hcp.Call{RequestID: hcp.RequestID(p.ids.New(hcp.KindRequest)), Actor: "hcp", Scope: hcp.ScopeOps,
		Action: string(c.Verb), Method: http.MethodPost, Path: "first run"}
	c.Deadline = p.clock.Now().Add(patience)
	a, err := p.router.Do(ctx, c)
	if err == nil && a.Fault != nil {
		err = a.Fault.Error()
	}
	return a, err
}

// ensureCluster registers a cluster unless it is there with the same endpoint and has the options of c, and
// waits until it was probed.
func (p *plane) ensureCluster(ctx context.Context, c hcp.Cluster) (hcp.ClusterID, error) {
	st, err := p.store.LoadCluster(ctx, c.Name)
	switch {
	case err == nil:
		c.ID = st.Cluster.ID
	case hcp.IsCode(err, hcp.CodeNotFound):
		c.ID = hcp.ClusterID(p.ids.New(hcp.KindCluster))
	default:
		return "", err
	}
	if len(c.Options) > 0 {
		maps.Copy(c.Options, st.Cluster.Options) // What an operator has set stays.
	}
	if err != nil || st.Cluster.Endpoint != c.Endpoint || len(c.Options) > len(st.Cluster.Options) {
		_, err := p.do(ctx, hcp.Command{Verb: hcp.VerbClusterPut, Cluster: c.ID, Put: &hcp.PutCluster{Cluster: c, Unchecked: true}})
		if hcp.IsCode(err, hcp.CodeConflict) { // another node that starts was faster
			st, err = p.store.LoadCluster(ctx, c.Name)
			c.ID = st.Cluster.ID
		}
		if err != nil {
			return "", err
		}
	}
	return c.ID, p.awaitCluster(ctx, c)
}

// awaitCluster waits until the cluster answers now, whatever an earlier run has
// stored of it, and a sweep has said how much may be placed there.
func (p *plane) awaitCluster(ctx context.Context, c hcp.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	began := p.clock.Now()
	ticks, stop := p.clock.NewTicker(300 * time.Millisecond)
	defer stop()
	for {
		answer, err := p.do(ctx, hcp.Command{Verb: hcp.VerbClusterProbe, Cluster: c.ID})
		if err != nil {
			return err
		}
		var view hcp.ClusterView
		if err := json.Unmarshal(answer.Body, &view); err != nil {
			return err
		}
		room, err := p.store.ClusterCapacity(ctx)
		if err != nil {
			return err
		}
		isUp := view.Reachability != nil && view.Reachability.Reachable
		if _, hasRoom := room[c.ID]; isUp && hasRoom {
			return nil
		}
		if !isUp && p.clock.Now().Sub(began) > answerWithin {
			return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "cluster %s at %s is unreachable", c.Name, c.Endpoint).
				WithHint("start it, or omit the flag that registers it")
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return hcp.Errorf(hcp.CodeProviderTimeout, "no_inventory", "cluster %s at %s is reachable, but its inventory scan timed out", c.Name, c.Endpoint)
		}
	}
}
