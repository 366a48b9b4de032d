package proxmox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.FirewallSetter = (*Driver)(nil)

// firewallPasses bounds the comparisons of one call. The one that finds no difference is the read-back.
const firewallPasses = 3

// SetFirewall implements drivers.FirewallSetter. It disables the rules that HCP has not written, such as those of the
// VM's template.
func (d *Driver) SetFirewall(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, f hcp.Firewall) (time.Duration, error) {
	m, ctx, end, err := d.existing(ctx, drivers.Token{VM: vm}, ref)
	if err != nil {
		return 0, err
	}
	defer end()
	w := &firewallWriter{Driver: d, m: m, vm: vm}
	if err := w.converge(ctx, f); err != nil {
		return 0, err
	}
	if err := w.checkEnforced(ctx, f); err != nil {
		d.firewalls.forget(m.id)
		return 0, err
	}
	if wait := d.opts.firewallDelay - d.firewalls.age(m, d.now()); wait > 0 {
		return wait, nil
	}
	return 0, w.setOnNICs(ctx, f, "link_down", "")
}

// firewallWriter changes the firewall of one VM. The API has no call that replaces it at once.
type firewallWriter struct {
	*Driver
	m      *machine
	vm     hcp.VMID
	writes int
	rules  []config // as the last pass has read them
}

// checkEnforced fails if the VM's node would not enforce the firewall that has been written.
func (w *firewallWriter) checkEnforced(ctx context.Context, f hcp.Firewall) error {
	why, err := w.firewallFault(ctx, w.m.node)
	if err != nil {
		return err
	} else if why != "" {
		return hcp.FirewallOff().WithCause(errors.New(why))
	}
	if err := w.checkQuorum(ctx, w.m.node); err != nil {
		return err
	}
	return w.checkForeign(f)
}

func (w *firewallWriter) converge(ctx context.Context, f hcp.Firewall) error {
	for range firewallPasses {
		before := w.writes
		if err := w.pass(ctx, f); err != nil || w.writes == before {
			return err
		}
	}
	return hcp.Errorf(hcp.CodeVerificationFailed, "unchanged",
		"the hypervisor reported success, but the VM's firewall differs from its security groups")
}

// pass closes before it opens. All wanted rules accept, so their order does not matter.
func (w *firewallWriter) pass(ctx context.Context, f hcp.Firewall) error {
	rules, sets := translateFirewall(w.m.conf, f)
	if err := w.setOptions(ctx); err != nil {
		return err
	}
	if err := w.setOnNICs(ctx, f, "firewall", "1"); err != nil {
		return err
	}
	keptRules, err := w.removeRules(ctx, rules)
	if err != nil {
		return err
	}
	w.rules = keptRules
	keptSets, err := w.removeAddresses(ctx, sets)
	if err != nil {
		return err
	}
	if err := w.addAddresses(ctx, keptSets, sets); err != nil {
		return err
	}
	for _, rule := range rules {
		if slices.ContainsFunc(keptRules, rule.isRule) {
			continue
		}
		params := config{}.changesTo(rule)
		params.Set("comment", firewallComment)
		if err := w.write(ctx, http.MethodPost, params, "rules"); err != nil {
			return err
		}
	}
	return nil
}

func (w *firewallWriter) read(ctx context.Context, out any, path ...string) error {
	return fail(w.api.get(ctx, w.m.path(append([]string{"firewall"}, path...)...), nil, out), opRead)
}

// write checks the marker first, because the firewall's API takes any VMID.
func (w *firewallWriter) write(ctx context.Context, method string, params url.Values, path ...string) error {
	if err := w.reload(ctx, w.m, w.vm); err != nil {
		return err
	}
	w.wrote(ctx, describeWrite(method, path, params))
	err := w.api.change(ctx, method, w.m.path(append([]string{"firewall"}, path...)...), params, nil)
	if e := classify(err, opChange); e != nil && (e.Code == hcp.CodePreconditionFailed || e.Reason == exists.Reason) {
		return busy.WithCause(err)
	}
	return fail(err, opChange)
}

// describeWrite leaves out the digest, which only ties the request to what was read.
func describeWrite(method string, path []string, params url.Values) string {
	parts := []string{method, strings.Join(path, "/")}
	for _, key := range slices.Sorted(maps.Keys(params)) {
		if key != "digest" {
			parts = append(parts, key+"="+params.Get(key))
		}
	}
	return strings.Join(parts, " ")
}

func (w *firewallWriter) wrote(ctx context.Context, change string) {
	drivers.NoteFirewallChange(ctx, change)
	w.writes++
	w.firewalls.forget(w.m.id)
}

func (w *firewallWriter) setOptions(ctx context.Context) error {
	var have config
	if err := w.read(ctx, &have, "options"); err != nil {
		return err
	}
	params := have.changesTo(firewallOptions())
	if len(params) == 0 {
		return nil
	}
	if err := w.saveOptions(ctx, have, params); err != nil {
		return err
	}
	params.Set("digest", string(have["digest"]))
	return w.write(ctx, http.MethodPut, params, "options")
}

// setOnNICs sets a property of the filtered NICs. An empty value removes it.
func (w *firewallWriter) setOnNICs(ctx context.Context, f hcp.Firewall, key, value string) error {
	changes := func(c config) url.Values {
		params := url.Values{}
		for _, nic := range f.NICs {
			slot, isPresent := c.findNIC(nic.MAC)
			if have := string(c[nicSlot(slot)]); isPresent && parseProperties(have).get(key) != value {
				params.Set(nicSlot(slot), withNICProperty(have, key, value))
			}
		}
		return params
	}
	if len(changes(w.m.conf)) == 0 {
		return nil
	}
	if key == "firewall" {
		w.wrote(ctx, "turn on the firewall of the NICs")
	}
	if err := w.update(ctx, w.m, w.vm, changes); err != nil || len(changes(w.m.conf)) == 0 {
		return err
	}
	return notStopped.WithCause(fmt.Errorf("the change of the NICs' option %s is pending, because network hotplug is disabled", key))
}

// removeRules returns the rules that remain. A rule is changed by its position, which the digest ties to one list. The
// last goes first, because a rule that drops may be an exception to one below it.
func (w *firewallWriter) removeRules(ctx context.Context, wanted []firewallRule) ([]config, error) {
	isStale := func(have config) bool {
		if !isManaged(have) {
			return have["enable"].isSet() && have["errors"] == ""
		}
		return !slices.ContainsFunc(wanted, func(rule firewallRule) bool { return rule.isRule(have) })
	}
	for {
		var have []config
		err := w.read(ctx, &have, "rules")
		at := len(have) - 1
		for at >= 0 && !isStale(have[at]) {
			at--
		}
		switch {
		case err != nil || at < 0:
			return have, err
		case isManaged(have[at]):
			err = w.write(ctx, http.MethodDelete, url.Values{"digest": {string(have[at]["digest"])}}, "rules", strconv.Itoa(at))
		default:
			err = w.disableRule(ctx, have[at], at)
		}
		if err != nil {
			return nil, err
		}
	}
}

// removeAddresses returns what remains in each of HCP's IP sets that remains.
func (w *firewallWriter) removeAddresses(ctx context.Context, wanted map[string][]string) (map[string][]string, error) {
	var sets []config
	if err := w.read(ctx, &sets, "ipset"); err != nil {
		return nil, err
	}
	kept := map[string][]string{}
	for _, set := range sets {
		name := string(set["name"])
		_, isWanted := wanted[name]
		if !isWanted || !isManaged(set) {
			var err error
			if isManaged(set) {
				err = w.write(ctx, http.MethodDelete, url.Values{"force": {"1"}}, "ipset", name)
			} else if isWanted {
				err = w.renameSet(ctx, sets, name)
			}
			if err != nil {
				return nil, err
			}
			continue
		}
		var entries []config
		if err := w.read(ctx, &entries, "ipset", name); err != nil {
			return nil, err
		}
		kept[name] = []string{}
		for _, entry := range entries {
			if cidr := string(entry["cidr"]); slices.Contains(wanted[name], cidr) && !entry["nomatch"].isSet() {
				kept[name] = append(kept[name], cidr)
			} else if err := w.write(ctx, http.MethodDelete, nil, "ipset", name, cidr); err != nil {
				return nil, err
			}
		}
	}
	return kept, nil
}

func (w *firewallWriter) addAddresses(ctx context.Context, have, wanted map[string][]string) error {
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if have[name] == nil {
			if err := w.write(ctx, http.MethodPost, url.Values{"name": {name}, "comment": {firewallComment}}, "ipset"); err != nil {
				return err
			}
		}
		for _, address := range wanted[name] {
			if slices.Contains(have[name], address) {
				continue
			}
			if err := w.write(ctx, http.MethodPost, url.Values{"cidr": {address}}, "ipset", name); err != nil {
				return err
			}
		}
	}
	return nil
}
