package rest

import (
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// SearchParams are the parameters of a list that can be searched and sorted.
func SearchParams(orders ...persistence.Order) []Param {
	return []Param{{Name: "filter", Type: "string", Doc: `Filter expression, such as state = "running" AND (labels.tier = web OR created_at > 2026-12-01). Compare fields with = != < <= > >=, or with : for a partial match. Values can be in single or double quotes`},
		{Name: "order_by", Type: "string", Enum: Words(orders), Doc: "Sort order. Defaults to " + string(persistence.NewestFirst)}}
}

func LabelParam() Param {
	return Param{Name: "label", Type: "string", Multi: true, Doc: "Label selector as key=value. All labels must match"}
}

// LabelSelector reads the label parameters.
func (c *Call) LabelSelector() (labels map[string]string, err error) {
	for _, l := range c.Query["label"] {
		k, v, found := strings.Cut(l, "=")
		if !found || k == "" {
			return nil, BadQuery("label", "malformed", "a label filter must have the form key=value")
		}
		if why := filter.CheckSelector(k, v); why != "" {
			return nil, BadQuery("label", "malformed", why)
		}
		if labels == nil {
			labels = map[string]string{}
		}
		if old, twice := labels[k]; twice && old != v {
			return nil, BadQuery("label", "repeated", "the same label is given with two different values")
		}
		labels[k] = v
	}
	return labels, nil
}

// PositionOf is the place of an item in a list of that order.
func PositionOf(order persistence.Order, createdAt time.Time, id, name string) persistence.Position {
	at := persistence.Position{CreatedAt: createdAt, ID: id}
	if order == persistence.ByName || order == persistence.ByNameDown {
		at.Name = name
	}
	return at
}

// Search reads filter and order_by. own are the fields of a registered kind, which may have any name.
func (c *Call) Search(fields []filter.Field, own ...filter.Field) (filter.Expr, persistence.Order, error) {
	e, err := c.ParseFilter(c.Query.Get("filter"), fields, "?filter", own...)
	return e, persistence.Order(c.Query.Get("order_by")), err
}

// ParseFilter reads the filter at pointer, of the query or the body. Only operators may ask
// across projects.
func (c *Call) ParseFilter(text string, fields []filter.Field, pointer string, own ...filter.Field) (filter.Expr, error) {
	if c.Route.Scope == hcp.ScopeTenant {
		fields = slices.DeleteFunc(fields, func(f filter.Field) bool {
			return slices.Contains([]string{"project", "org", "cluster", "host", "move"}, f.Name)
		})
	}
	e, err := filter.Parse(norm.NFC.String(text), slices.Concat(fields, own))
	if wrong, is := errors.AsType[*filter.Error](err); is {
		if pointer[0] == '?' {
			return nil, BadQuery(pointer[1:], "malformed", wrong.Error())
		}
		return nil, BadField(pointer, "malformed", wrong.Error())
	}
	for _, t := range filter.ExcludesBlank(e) {
		if t.Field != "activity" || t.Text != "" { // An idle VM has an empty activity.
			return nil, BadField(pointer, "malformed", "excluding an empty value of "+t.Field+
				" would select almost everything; give a value (is a shell variable unset?), or use labels:KEY to test for a label")
		}
	}
	return filter.Rewrite(e, func(t filter.Test) (filter.Test, error) {
		var err error
		if t.Kind == filter.Name {
			t.Text, err = c.IDOf(t.Field, t.Text, pointer)
		} else if t.Field == "id" && hcp.LooksLikeLRN(t.Text) {
			var lrn hcp.LRN
			if lrn, err = hcp.ParseLRN(t.Text); err != nil {
				return t, catalog.InField(err, pointer)
			}
			t.Text, err = c.FilterID(lrn)
		}
		return t, err
	})
}

// IDOf is the id of a thing that a list is asked for; "" stays. The error names the pointer.
func (c *Call) IDOf(kind, value, pointer string) (id string, err error) {
	if value == "" {
		return "", nil
	}
	switch kind {
	case "zone":
		var z hcp.Zone
		z, err = FindIn(c, c.Server.Catalog.Zones, value, kind, pointer)
		id = string(z.ID)
	case "project":
		var p hcp.Project
		p, err = FindIn(c, c.Server.Catalog.Projects, value, kind, pointer)
		id = string(p.ID)
	case "org":
		var o hcp.Org
		o, err = FindIn(c, c.Server.Catalog.Orgs, value, kind, pointer)
		id = string(o.ID)
	case "cluster":
		var cl hcp.Cluster
		cl, err = c.ClusterNamed(value)
		id = string(cl.ID)
	case "host":
		id = value
	case "vm":
		if value, err = c.Ref(value, kind); err == nil {
			var k hcp.Known
			k, err = c.FindVM(value)
			id = string(k.VM.ID)
		}
	}
	return id, catalog.InField(err, pointer)
}

// IDsOf puts the ids of what parameters name into the fields of a list's filter.
func (c *Call) IDsOf(into map[string]*string) error {
	for kind, field := range into {
		id, err := c.IDOf(kind, c.Query.Get(kind), "?"+kind)
		if err != nil {
			return err
		}
		*field = id
	}
	return nil
}
