package ovn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// minSchema is the major version of the northbound schema of OVN 23.03.
const minSchema = 7

// Check implements backend.Backend. Only operators see its errors, so they name the cause.
func (p *provider) Check(ctx context.Context) (version string, warnings []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	schema, err := p.north.Schema(ctx)
	if err != nil {
		return "", nil, unreachable(err)
	}
	if err := checkSchema(schema); err != nil {
		return "", nil, err
	}
	if _, err := p.north.Transact(ctx, nextSequence(), ovsdb.Abort()); !isRefusal(err, ovsdb.Aborted) {
		if _, isRefused := errors.AsType[*ovsdb.Error](err); !isRefused {
			return "", nil, unreachable(err)
		}
		return "", nil, hcp.Errorf(hcp.CodeProviderUnavailable, "read_only", "the northbound database refuses changes: %v", err).
			WithHint("use the endpoint of the active server, on a connection that is not read-only")
	}
	warnings, isNorthdActive := p.checkSouthbound(ctx)
	if err := p.checkNorthd(ctx, isNorthdActive); errors.Is(err, errNorthd) {
		return "", nil, hcp.Errorf(hcp.CodeProviderUnavailable, "not_applying", "%v", errNorthd).
			WithHint("start ovn-northd, and check in its log that it is connected to both databases")
	} else if err != nil {
		return "", nil, unreachable(err)
	}
	behind, err := p.checkChassis(ctx)
	if err != nil {
		behind = []string{"cannot tell whether the chassis have applied the latest changes, because a database did not respond"}
	}
	return "northbound schema " + schema.Version, slices.Concat(p.optionWarnings(), warnings, behind), nil
}

func unreachable(err error) error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "cannot reach the northbound database: %v", err).
		WithHint("check the endpoint, that ovsdb-server listens there, and for ssl the credentials and the option tls_server_name")
}

func checkSchema(schema ovsdb.Schema) error {
	unsupported := func(problem string) error {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "unsupported_version", "the northbound schema %s %s", schema.Version, problem).
			WithHint("use OVN 23.03 or later, and upgrade the database to its schema")
	}
	first, _, _ := strings.Cut(schema.Version, ".")
	if major, _ := strconv.Atoi(first); major < minSchema {
		return unsupported("is too old")
	}
	var needed [][2]string
	for _, table := range managedTables() {
		for _, column := range columnsOf(table) {
			needed = append(needed, [2]string{table, column})
		}
	}
	for _, l := range links {
		needed = append(needed, [2]string{l.parent, l.column})
	}
	for _, n := range needed {
		if _, has := schema.Tables[n[0]].Columns[n[1]]; !has && n[1] != "_uuid" {
			return unsupported(fmt.Sprintf("has no column %s in the table %s", n[1], n[0]))
		}
	}
	return nil
}

// checkNorthd waits for the changes so far. Unless ovn-northd is known to be active, it first advances the sequence
// number, as ovn-nbctl sync does. That changes no configuration, but wakes every chassis.
func (p *provider) checkNorthd(ctx context.Context, isActive bool) error {
	var ops []ovsdb.Op
	if !isActive {
		ops = append(ops, nextSequence())
	}
	sequence, err := p.sequenceAfter(ctx, ops...)
	if err != nil {
		return err
	}
	return p.awaitNorthd(ctx, sequence)
}

func (s settings) optionWarnings() (warnings []string) {
	if (s.publicNetwork == "") != (len(s.gatewayChassis) == 0) {
		warnings = append(warnings, "VPCs cannot reach the public network until both public_network and gateway_chassis are set")
	}
	if (s.vlanNetwork == "") != (s.vlanChassis == "") {
		warnings = append(warnings, "subnets cannot be bridged to VLANs until both vlan_network and vlan_chassis are set")
	}
	return warnings
}

// checkSouthbound checks the chassis that the options name. The active ovn-northd holds a lock on this database.
func (p *provider) checkSouthbound(ctx context.Context) (warnings []string, isNorthdActive bool) {
	type need struct{ option, chassis, network string }
	var needs []need
	for _, chassis := range p.gatewayChassis {
		needs = append(needs, need{"gateway_chassis", chassis, p.publicNetwork})
	}
	if p.vlanChassis != "" {
		needs = append(needs, need{"vlan_chassis", p.vlanChassis, p.vlanNetwork})
	}
	if p.south == nil {
		if len(needs) > 0 {
			warnings = append(warnings, "the chassis are not checked, because the option southbound is not set")
		}
		return warnings, false
	}
	var ops []ovsdb.Op
	for _, n := range needs {
		ops = append(ops, ovsdb.Select("Chassis", []string{"other_config"}, ovsdb.Condition{"name", "==", n.chassis}))
	}
	results, err := p.south.Transact(ctx, ops...)
	if err == nil {
		isNorthdActive, err = p.south.IsLocked(ctx, "ovn_northd")
	}
	if err != nil {
		return []string{fmt.Sprintf("cannot read the southbound database, so the chassis are not checked: %v", err)}, false
	}
	for i, n := range needs {
		if rows := results[i].Rows; len(rows) == 0 {
			warnings = append(warnings, fmt.Sprintf("the chassis %s in %s is not registered; start ovn-controller there, and check its system-id", n.chassis, n.option))
		} else if n.network != "" && !hasMapping(rows[0], n.network) {
			warnings = append(warnings, fmt.Sprintf("the chassis %s in %s has no bridge for the network %s; add it to ovn-bridge-mappings there", n.chassis, n.option, n.network))
		}
	}
	return warnings, isNorthdActive
}

func hasMapping(chassis ovsdb.Row, network string) bool {
	mappings, _ := ovsdb.Get[dict](chassis, "other_config")["ovn-bridge-mappings"].(string)
	return slices.ContainsFunc(strings.Split(mappings, ","), func(m string) bool { return strings.HasPrefix(m, network+":") })
}
