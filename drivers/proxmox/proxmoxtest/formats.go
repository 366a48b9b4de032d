package proxmoxtest

import (
	"net/netip"
	"regexp"
	"strings"
)

// shapes are the named formats that a pattern can say, with what the real API
// says of a value that does not fit.
var shapes = map[string]struct {
	pattern *regexp.Regexp
	text    string
}{
	"pve-vmid":              {regexp.MustCompile(`^[1-9][0-9]{2,8}$`), "value does not look like a valid VM ID"},
	"pve-node":              {dnsLabel, "value does not look like a valid node name"},
	"pve-storage-id":        {regexp.MustCompile(`(?i)^[a-z][a-z0-9\-_.]*[a-z0-9]$`), "storage ID contains illegal characters"},
	"pve-poolid":            {regexp.MustCompile(`^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$`), "value contains invalid characters"},
	"pve-configid":          {regexp.MustCompile(`(?i)^[a-z][a-z0-9_-]+$`), "invalid configuration ID"},
	"dns-name":              {regexp.MustCompile(`^([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?\.)*[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$`), "value does not look like a valid DNS name"},
	"mac-addr":              {regexp.MustCompile(`^[a-fA-F0-9][02468aceACE][:-]?([a-fA-F0-9]{2}[:-]?){4}[a-fA-F0-9]{2}$`), "value does not look like a valid unicast MAC address"},
	"pve-bridge-id":         {regexp.MustCompile(`^[-_.\w]+$`), "invalid bridge ID"},
	"pve-iface":             {regexp.MustCompile(`(?i)^[a-z][a-z0-9_]{1,20}([:.]\d+)?$`), "invalid network interface name"},
	"pve-userid":            {regexp.MustCompile(`^[^\s:/]+@[A-Za-z][A-Za-z0-9.\-_]+$`), "value does not look like a valid user name"},
	"pve-tokenid":           {regexp.MustCompile(`^[^\s:/]+@[A-Za-z][A-Za-z0-9.\-_]+![A-Za-z][A-Za-z0-9.\-_]+$`), "value does not look like a valid token ID"},
	"pve-realm":             {regexp.MustCompile(`^[A-Za-z][A-Za-z0-9.\-_]+$`), "value does not look like a valid realm"},
	"pve-roleid":            {regexp.MustCompile(`^[A-Za-z0-9.\-_]+$`), "role id contains invalid characters"},
	"pve-groupid":           {regexp.MustCompile(`^[A-Za-z0-9.\-_]+$`), "group name contains invalid characters"},
	"pve-priv":              {regexp.MustCompile(`^[A-Za-z]+(\.[A-Za-z]+)*$`), "invalid privilege"},
	"pve-volume-id":         {regexp.MustCompile(`(?i)^[a-z][a-z0-9\-_.]*[a-z0-9]:.+$`), "unable to parse volume ID"},
	"disk-size":             {regexp.MustCompile(`^\d+(\.\d+)?[KMGT]?$`), "value does not look like a valid disk size"},
	"pve-tag":               {regexp.MustCompile(`(?i)^[a-z0-9_][a-z0-9_\-+.]*$`), "invalid characters in tag"},
	"pve-qm-bootdisk":       {regexp.MustCompile(`^(ide|sata|scsi|virtio|efidisk|tpmstate)\d+$`), "invalid boot disk"},
	"pve-storage-content":   {regexp.MustCompile(`^(images|rootdir|vztmpl|iso|backup|snippets|import|none)$`), "invalid content type"},
	"pve-task-status-type":  {regexp.MustCompile(`^(ok|error|warning|unknown)$`), "invalid status"},
	"pve-cpuset":            {regexp.MustCompile(`^\d+(-\d+)?(,\d+(-\d+)?)*$`), "invalid cpuset"},
	"pve-ha-resource-or-vm": {regexp.MustCompile(`^((vm|ct):)?[1-9][0-9]{2,8}$`), "invalid HA resource or VM ID"},
	"storage-pair":          {regexp.MustCompile(`^(1|[\w.-]+(:[\w.-]+)?)$`), "invalid storage mapping"},
	"pve-hotplug-features":  {regexp.MustCompile(`^([01]|(network|disk|cpu|memory|usb|cloudinit)(,(network|disk|cpu|memory|usb|cloudinit))*)$`), "invalid hotplug feature"},
	"pve-startup-order":     {regexp.MustCompile(`^(order=)?\d*(,?(up|down|order)=\d+)*$`), "unable to parse startup options"},
	"urlencoded":            {regexp.MustCompile(`^([-%a-zA-Z0-9_.!~*'()])*$`), "invalid urlencoded string"},
	"pve-qm-smbios1":        {regexp.MustCompile(`^(uuid|version|serial|manufacturer|product|sku|family|base64)=[^,]*(,(uuid|version|serial|manufacturer|product|sku|family|base64)=[^,]*)*$`), "invalid smbios1"},
	"pve-vm-cpu-conf":       {regexp.MustCompile(`^(cputype=)?[\w.-]+(,(flags|hidden|hv-vendor-id|phys-bits|reported-model|guest-phys-bits|level)=[^,]+)*$`), "invalid CPU configuration"},
	"pve-qm-hostpci":        {regexp.MustCompile(`^(mapping=[A-Za-z][\w-]+|(host=)?[0-9a-f:.;]+)(,(pcie|rombar|x-vga)=[01])*$`), "invalid PCI device"},
	"pve-fw-addr-spec":      {regexp.MustCompile(`^(\+\S{1,64}|[0-9a-fA-F.:/,-]+)$`), "invalid IP address"},
	"pve-fw-dport-spec":     {regexp.MustCompile(`^\d{1,5}(:\d{1,5})?(,\d{1,5}(:\d{1,5})?)*$`), "invalid port"},
	"pve-fw-protocol-spec":  {regexp.MustCompile(`^(tcp|udp|sctp|icmp|icmpv6|ipv6-icmp|gre|esp|\d{1,3})$`), "unknown protocol"},
	"pve-fw-icmp-type-spec": {regexp.MustCompile(`^[A-Za-z-]+$`), "invalid icmp-type value"},
	"IPorCIDRorAlias":       {regexp.MustCompile(`^[0-9a-fA-F.:]+(/\d+)?$`), "value does not look like a valid IP address or CIDR network"},
	"pve-qm-rng":            {regexp.MustCompile(`^(source=)?/dev/(urandom|random|hwrng)(,(max_bytes|period)=\d+)*$`), "invalid rng device"},
}

var dnsLabel = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$`)

// checkFormat checks a named format. known is false for one that the fake lacks.
func checkFormat(name, value string) (text string, known bool) {
	if single, isList := strings.CutSuffix(name, "-list"); isList {
		for _, item := range splitList(value) {
			if text, known := checkFormat(single, item); text != "" || !known {
				return text, known
			}
		}
		return "", true
	}
	if shape, ok := shapes[name]; ok {
		if !shape.pattern.MatchString(value) {
			return shape.text, true
		}
		return "", true
	}
	switch name {
	case "address":
		if _, err := netip.ParseAddr(value); err != nil && !shapes["dns-name"].pattern.MatchString(value) {
			return "value does not look like a valid address: " + value, true
		}
		return "", true
	case "CIDR":
		if _, err := netip.ParsePrefix(value); err != nil {
			return "value does not look like a valid CIDR network", true
		}
		return "", true
	case "pve-qm-boot":
		return checkBoot(value), true
	case "pve-qm-ipconfig":
		return checkIPConfig(value), true
	case "pve-qm-cicustom":
		for _, part := range strings.Split(value, ",") {
			key, volume, _ := strings.Cut(part, "=")
			if !strings.Contains(" meta network user vendor ", " "+key+" ") || !shapes["pve-volume-id"].pattern.MatchString(volume) {
				return "format error\ncicustom." + key + ": property is not defined in schema and the schema does not allow additional properties\n", true
			}
		}
		return "", true
	case "pve-volume-id-or-qm-path", "pve-volume-id-or-absolute-path":
		if value == "none" || value == "cdrom" || strings.HasPrefix(value, "/") || shapes["pve-volume-id"].pattern.MatchString(value) {
			return "", true
		}
		return "unable to parse volume ID '" + value + "'", true
	case "pve-ha-resource-or-vm-id":
		return checkFormat("pve-ha-resource-or-vm", value)
	}
	return "", false
}

// splitList splits as the real API does: comma, semicolon or white space.
func splitList(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ';' || r == ' ' || r == '\t' || r == '\n' || r == 0 })
}

var (
	bootDevice = regexp.MustCompile(`^(ide|sata|scsi|virtio|net|usb|hostpci)\d+$`)
	legacyBoot = regexp.MustCompile(`^(legacy=)?[acdn]{1,4}$`)
)

func checkBoot(value string) string {
	if order, ok := strings.CutPrefix(value, "order="); ok {
		for _, device := range strings.Split(order, ";") {
			if device != "" && !bootDevice.MatchString(device) {
				return "format error\nboot.order: invalid boot device '" + device + "'\n"
			}
		}
		return ""
	}
	if !legacyBoot.MatchString(value) {
		return "format error\nboot.legacy: value does not match the regex pattern\n"
	}
	return ""
}

// checkIPConfig wants an address with its prefix, and no gateway without one.
func checkIPConfig(value string) string {
	found := map[string]string{}
	for _, part := range strings.Split(value, ",") {
		key, val, _ := strings.Cut(part, "=")
		found[key] = val
		bad := false
		switch key {
		case "ip", "ip6":
			p, err := netip.ParsePrefix(val)
			bad = val != "dhcp" && !(key == "ip6" && val == "auto") && (err != nil || p.Addr().Is4() != (key == "ip"))
		case "gw", "gw6":
			a, err := netip.ParseAddr(val)
			bad = err != nil || a.Is4() != (key == "gw")
		default:
			return "format error\n" + key + ": property is not defined in schema and the schema does not allow additional properties\n"
		}
		if bad {
			return "format error\n" + key + ": invalid format - value does not look like a valid " + map[bool]string{true: "ipv4", false: "ipv6"}[!strings.HasSuffix(key, "6")] + " network configuration\n"
		}
	}
	if found["gw"] != "" && found["ip"] == "" {
		return "format error\nip: missing property - 'gw' requires this property\n"
	}
	return ""
}
