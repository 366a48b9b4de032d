package api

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

// searchParams are the parameters of a list that can be searched and sorted.
func searchParams(orders ...persistence.Order) []Param {
	return []Param{{Name: "filter", Type: "string", Doc: `Filter expression, such as state = "running" AND (labels.tier = web OR created_at > 2026-12-01). Compare fields with = != < <= > >=, or with : for a partial match. Values can be in single or double quotes`},
		{Name: "order_by", Type: "string", Enum: words(orders), Doc: "Sort order. Defaults to " + string(persistence.NewestFirst)}}
}

func labelParam() Param {
	return Param{Name: "label", Type: "string", Multi: true, Doc: "Label selector as key=value. All labels must match"}
}

// labelSelector reads the label parameters.
func (c *call) labelSelector() (labels map[string]string, err error) {
	for _, l := range c.query["label"] {
		k, v, found := strings.Cut(l, "=")
		if !found || k == "" {
			return nil, badQuery("label", "malformed", "a label filter must have the form key=value")
		}
		if why := filter.CheckSelector(k, v); why != "" {
			return nil, badQuery("label", "malformed", why)
		}
		if labels == nil {
			labels = map[string]string{}
		}
		if old, twice := labels[k]; twice && old != v {
			return nil, badQuery("label", "repeated", "the same label is given with two different values")
		}
		labels[k] = v
	}
	return labels, nil
}

// positionOf is the place of an item in a list of that order.
func positionOf(order persistence.Order, createdAt time.Time, id, name string) persistence.Position {
	at := persistence.Position{CreatedAt: createdAt, ID: id}
	if order == persistence.ByName || order == persistence.ByNameDown {
		at.Name = name
	}
	return at
}

// search reads filter and order_by.
func (c *call) search(fields []filter.Field) (filter.Expr, persistence.Order, error) {
	e, err := c.parseFilter(c.query.Get("filter"), fields, "?filter")
	return e, persistence.Order(c.query.Get("order_by")), err
}

// parseFilter reads the filter at pointer, of the query or the body. Only operators may ask
// across projects.
func (c *call) parseFilter(text string, fields []filter.Field, pointer string) (filter.Expr, error) {
	if c.route.Scope == hcp.ScopeTenant {
		fields = slices.DeleteFunc(fields, func(f filter.Field) bool {
			return slices.Contains([]string{"project", "org", "cluster", "host", "move"}, f.Name)
		})
	}
	e, err := filter.Parse(norm.NFC.String(text), fields)
	if wrong, is := errors.AsType[*filter.Error](err); is {
		if pointer[0] == '?' {
			return nil, badQuery(pointer[1:], "malformed", wrong.Error())
		}
		return nil, badField(pointer, "malformed", wrong.Error())
	}
	for _, t := range filter.ExcludesBlank(e) {
		if t.Field != "activity" || t.Text != "" { // An idle VM has an empty activity.
			return nil, badField(pointer, "malformed", "excluding an empty value of "+t.Field+
				" would select almost everything; give a value (is a shell variable unset?), or use labels:KEY to test for a label")
		}
	}
	return filter.Rewrite(e, func(t filter.Test) (filter.Test, error) {
		var err error
		if t.Kind == filter.Name {
			t.Text, err = c.idOf(t.Field, t.Text, pointer)
		} else if t.Field == "id" && hcp.LooksLikeLRN(t.Text) {
			var lrn hcp.LRN
			lrn, err = hcp.ParseLRN(t.Text)
			t.Text, err = lrn.ID, catalog.InField(err, pointer)
		}
		return t, err
	})
}

// idOf is the id of a thing that a list is asked for; "" stays. The error names the pointer.
func (c *call) idOf(kind, value, pointer string) (id string, err error) {
	if value == "" {
		return "", nil
	}
	switch kind {
	case "zone":
		var z hcp.Zone
		z, err = findIn(c, c.s.zones, value, kind, pointer)
		id = string(z.ID)
	case "project":
		var p hcp.Project
		p, err = findIn(c, c.s.projects, value, kind, pointer)
		id = string(p.ID)
	case "org":
		var o hcp.Org
		o, err = findIn(c, c.s.orgs, value, kind, pointer)
		id = string(o.ID)
	case "cluster":
		var cl hcp.Cluster
		cl, err = c.clusterNamed(value)
		id = string(cl.ID)
	case "host":
		id = value
	case "vm":
		if value, err = c.ref(value, kind); err == nil {
			var k hcp.Known
			k, err = c.findVM(value)
			id = string(k.VM.ID)
		}
	}
	return id, catalog.InField(err, pointer)
}

// idsOf puts the ids of what parameters name into the fields of a list's filter.
func (c *call) idsOf(into map[string]*string) error {
	for kind, field := range into {
		id, err := c.idOf(kind, c.query.Get(kind), "?"+kind)
		if err != nil {
			return err
		}
		*field = id
	}
	return nil
}
