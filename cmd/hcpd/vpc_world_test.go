package main

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// vpcTenant uses the network kinds of hcpd --dev through the API. It names a resource as "KIND NAME", and gives
// its fields as words of the form FIELD=VALUE, with commas in lists.
type vpcTenant struct {
	kindsNode
	data    string
	project *client.Project
}

func newVPCTenant(t *testing.T) vpcTenant { return startVPCTenant(t, services.All()) }

func startVPCTenant(t *testing.T, all kind.Registry) vpcTenant {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	n := startWithKinds(t, all, data)
	return vpcTenant{kindsNode: n, data: data}.as(n.Token, n.Project)
}

func (n vpcTenant) as(token, project string) vpcTenant {
	c, err := client.New(n.URL, token)
	n.must(err)
	n.Token, n.Project, n.project = token, project, c.Project(project)
	return n
}

func (n vpcTenant) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n vpcTenant) parse(line string) (resources client.UntypedResources, name string, fields map[string]any) {
	words := strings.Fields(line)
	k, _ := n.kinds.Named(words[0])
	fields = map[string]any{}
	for _, word := range words[2:] {
		field, text, _ := strings.Cut(word, "=")
		switch k.Fields[slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == field })].Type {
		case v1.FieldString:
			fields[field] = text
		case v1.FieldStrings:
			fields[field] = strings.Split(text, ",")
		default:
			fields[field] = json.RawMessage(text)
		}
	}
	return n.project.Resources(k.Kind), words[1], fields
}

// send sends a create, an update or a delete.
func (n vpcTenant) send(verb, line string, opts ...client.CallOption) (result client.Result[v1.Resource], err error) {
	ctx := n.t.Context()
	switch resources, name, fields := n.parse(line); verb {
	case "create":
		fields["name"] = name
		result, err = resources.Create(ctx, fields, opts...)
	case "update":
		result, err = resources.Update(ctx, name, fields, append(opts, client.IfAny())...)
	case "delete":
		result, err = resources.Delete(ctx, name, opts...)
	}
	return result, err
}

// try also waits for the job.
func (n vpcTenant) try(verb, line string, opts ...client.CallOption) (client.Result[v1.Resource], error) {
	result, err := n.send(verb, line, opts...)
	if err != nil {
		return result, err
	}
	job, err := n.project.WaitJob(n.t.Context(), string(result.Job.ID), nil)
	if err == nil && job.State != hcp.JobSucceeded {
		err = fmt.Errorf("the job is %s: %+v", job.State, job.Error)
	}
	return result, err
}

// do returns the resource of the last line.
func (n vpcTenant) do(verb string, lines ...string) (last v1.Resource) {
	n.t.Helper()
	for _, line := range lines {
		result, err := n.try(verb, line)
		if last = result.Resource; err != nil {
			n.t.Fatalf("%s %s: %v", verb, line, err)
		}
	}
	return last
}

// fails requires a request and its dry run to be refused. Each pattern must match "CODE REASON POINTER: MESSAGE; HINT DETAILS".
func (n vpcTenant) fails(verb, line string, patterns ...string) {
	n.t.Helper()
	for _, opts := range [][]client.CallOption{{client.DryRun()}, nil} {
		_, err := n.send(verb, line, opts...)
		if err == nil {
			n.t.Fatalf("%s %s was accepted", verb, line)
		}
		e, pointer := hcp.AsError(err), ""
		for _, f := range e.Fields {
			pointer += " " + f.Pointer
		}
		n.match(verb+" "+line, fmt.Sprintf("%s %s%s: %s; %s %v", e.Code, e.Reason, pointer, e.Message, e.Hint, e.Details), patterns)
	}
}

// race sends creates at the same time. It returns the resources, and the sorted reasons of the refusals.
func (n vpcTenant) race(count int, line func(i int) string) (created []v1.Resource, reasons []string) {
	var mu sync.Mutex
	var requests sync.WaitGroup
	for i := range count {
		requests.Go(func() {
			result, err := n.try("create", line(i))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				reasons = append(reasons, hcp.AsError(err).Reason)
			} else {
				created = append(created, result.Resource)
			}
		})
	}
	requests.Wait()
	slices.Sort(reasons)
	return created, reasons
}

// has requires a resource's fields to include these, written as FIELD=VALUE.
func (n vpcTenant) has(r v1.Resource, fields string) {
	n.t.Helper()
	for _, want := range strings.Fields(fields) {
		name, _, _ := strings.Cut(want, "=")
		if got := fmt.Sprint(name, "=", r.Fields[name]); strings.ReplaceAll(got, " ", ",") != want {
			n.t.Errorf("%s %s has %s, want %s", r.Kind, r.Name, got, want)
		}
	}
}

// graphIs compares the nodes of a graph, apart from the first.
func (n vpcTenant) graphIs(q client.GraphQuery, want string) {
	n.t.Helper()
	g, err := client.WholeGraph(n.t.Context(), n.project.Graph, q)
	n.must(err)
	var nodes []string
	for _, node := range g.Nodes[1:] {
		nodes = append(nodes, node.Kind+"/"+node.Name)
	}
	if slices.Sort(nodes); !slices.Equal(nodes, strings.Fields(want)) {
		n.t.Errorf("the graph of %+v has %v, want %s", q, nodes, want)
	}
	for _, e := range g.Edges {
		for _, id := range []string{e.Source, e.Target} {
			if !slices.ContainsFunc(g.Nodes, func(node v1.GraphNode) bool { return node.ID == id }) {
				n.t.Errorf("the edge %+v has no node", e)
			}
		}
	}
}

// withPools restarts the server with more IP pools, each given as "NAME CIDR RANGE".
func (n vpcTenant) withPools(lines ...string) vpcTenant {
	n.must(n.stop())
	store, err := sqlite.Open(n.t.Context(), sqlite.Config{Path: filepath.Join(n.data, "hcp.db")})
	n.must(err)
	for _, line := range lines {
		words := strings.Fields(line)
		cidr := netip.MustParsePrefix(words[1])
		pool := network.Pool{ID: hcp.NetworkID(ident.Random().New(hcp.KindIPPool)), Name: words[0], CIDR: cidr, Gateway: network.Gateway(cidr),
			Range: hcp.AddressRange(words[2])}
		r, err := record(persistence.RecordIPPool, string(pool.ID), pool.Name, "", pool)
		n.must(err)
		n.must(store.Commit(n.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
	}
	n.must(store.Close())
	n.kindsNode = startWithKinds(n.t, n.kinds, n.data)
	return n.as(n.Token, n.Project)
}
