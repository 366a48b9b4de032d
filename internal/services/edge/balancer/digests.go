package balancer

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Digests identify the settings of a Config by what users call them. They tell a restored store what it would undo.
type Digests map[string]string

const certificatePrefix = "certificate "

// Digests leaves out what passes by itself, such as a purge or a challenge. It is never empty.
func (c Config) Digests() Digests {
	digests := Digests{}
	add := func(name string, value any) {
		text, _ := json.Marshal(value) // All parts of a Config encode.
		digests[name] = fmt.Sprintf("%.8x", sha256.Sum256(text))
	}
	targets := map[string]map[string]Target{}
	for id, t := range c.Targets {
		if targets[t.Route] == nil {
			targets[t.Route] = map[string]Target{}
		}
		targets[t.Route][id] = t
	}
	for id, r := range c.Routes {
		add("route "+r.Name, r)
		if targets[id] != nil {
			add("the targets of route "+r.Name, targets[id])
		}
		if cache, isCached := c.Caches[id]; isCached {
			cache.Purges = nil
			add("the cache policy of route "+r.Name, cache)
		}
	}
	for id, certificate := range c.Certificates {
		add(certificatePrefix+id, certificate.Chain)
	}
	if c.Shield != nil {
		add("the WAF policy", c.Shield)
	}
	add("redirect_to_https", c.RedirectsToHTTPS)
	return digests
}

// Compare says what these settings would do in place of those in force, such as "remove route api".
func (d Digests) Compare(inForce Digests) (changes []string) {
	for name, digest := range d {
		if has, isKnown := inForce[name]; !isKnown {
			changes = append(changes, "add "+name)
		} else if has != digest {
			changes = append(changes, "change "+name)
		}
	}
	for name := range inForce {
		if _, isKept := d[name]; !isKept {
			changes = append(changes, "remove "+name)
		}
	}
	slices.Sort(changes)
	return changes
}

// LackedCertificates returns the IDs of the certificates in force that these settings do not have under any ID.
func (d Digests) LackedCertificates(inForce Digests) (ids []string) {
	has := slices.Collect(maps.Values(d))
	for name, digest := range inForce {
		if id, isCertificate := strings.CutPrefix(name, certificatePrefix); isCertificate && !slices.Contains(has, digest) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
