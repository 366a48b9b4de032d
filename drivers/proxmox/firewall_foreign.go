package proxmox

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// What people have written into the firewall of a VM is taken out of effect, but never deleted.
const (
	disabledComment = "disabled by HCP"
	savedPrefix     = "before-hcp-"
	savedOptions    = savedPrefix + "options" // an empty IP set, whose comment has the options that HCP has replaced
)

// isManaged reports whether HCP has written a rule or an IP set.
func isManaged(item config) bool { return item["comment"] == firewallComment }

func hasSet(sets []config, name string) bool {
	return slices.ContainsFunc(sets, func(set config) bool { return string(set["name"]) == name })
}

// saveOptions records the values that changes would replace, unless the firewall is HCP's already.
func (w *firewallWriter) saveOptions(ctx context.Context, have config, changes url.Values) error {
	var replaced []string
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if have[key] != "" {
			replaced = append(replaced, key+"="+string(have[key]))
		}
	}
	if len(replaced) == 0 {
		return nil
	}
	var sets []config
	if err := w.read(ctx, &sets, "ipset"); err != nil || slices.ContainsFunc(sets, isManaged) || hasSet(sets, savedOptions) {
		return err
	}
	return w.write(ctx, http.MethodPost, url.Values{"name": {savedOptions}, "comment": {strings.Join(replaced, ",")}}, "ipset")
}

func (w *firewallWriter) disableRule(ctx context.Context, rule config, at int) error {
	comment := string(rule["comment"])
	if !strings.HasPrefix(comment, disabledComment) {
		comment = strings.TrimSuffix(disabledComment+": "+comment, ": ")
	}
	params := url.Values{"enable": {"0"}, "comment": {comment}, "digest": {string(rule["digest"])}}
	return w.write(ctx, http.MethodPut, params, "rules", strconv.Itoa(at))
}

// renameSet frees the name of an IP set.
func (w *firewallWriter) renameSet(ctx context.Context, sets []config, name string) error {
	saved := savedPrefix + name
	for n := 2; hasSet(sets, saved); n++ {
		saved = fmt.Sprintf("%s%s-%d", savedPrefix, name, n)
	}
	return w.write(ctx, http.MethodPost, url.Values{"name": {saved}, "rename": {name}}, "ipset")
}

// checkForeign fails if something that HCP cannot take out of effect keeps the firewall from being enforced.
func (w *firewallWriter) checkForeign(f hcp.Firewall) error {
	notEnforced := func(what string, cause error) error {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "not_enforceable", "the VM's security groups are not enforced, because it has %s", what).
			WithHint("ask the operator to undo that change on the hypervisor").WithCause(cause)
	}
	for at, rule := range w.rules {
		if rule["enable"].isSet() && rule["errors"] != "" { // The API refuses to disable it, and nftables stops at it for the whole node.
			return notEnforced("an invalid firewall rule that was added outside HCP",
				fmt.Errorf("rule %d in the firewall of VM %s is invalid; correct or delete it: %s", at, w.m.id, rule["errors"]))
		}
	}
	if key := w.m.conf.unknownNIC(f); key != "" {
		return notEnforced("a NIC that was added or changed outside HCP",
			fmt.Errorf("HCP does not know the MAC address of %s of VM %s; restore the address, or remove the NIC", key, w.m.id))
	}
	return nil
}

// unknownNIC returns the key of a NIC that f lacks, and that is not filtered or has replaced one of f. A filtered one
// passes no traffic, because no rule names it.
func (c config) unknownNIC(f hcp.Firewall) string {
	if c.needsDiskRecord() { // Configure has yet to replace the template's NICs.
		return ""
	}
	isOneMissing := slices.ContainsFunc(f.NICs, func(nic hcp.FirewallNIC) bool { _, has := c.findNIC(nic.MAC); return !has })
	slots, macs := c.nics()
	for i, slot := range slots {
		isKnown := slices.ContainsFunc(f.NICs, func(nic hcp.FirewallNIC) bool { return strings.EqualFold(nic.MAC, macs[i]) })
		if !isKnown && (isOneMissing || !c.filters(slot)) {
			return nicSlot(slot)
		}
	}
	return ""
}
