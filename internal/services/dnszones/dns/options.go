package dns

import (
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The options that every DNS provider has.
const (
	OptionNameservers       = "nameservers"
	OptionParentDomains     = "parent_domains"
	OptionOnlyParentDomains = "only_parent_domains"
)

// Options are those options, which admission reads too.
type Options struct {
	Nameservers []string // The first one is the primary.
	// Parents are domains that the operator shares out: tenants can have zones below them, but not these themselves.
	Parents     []string
	OnlyParents bool // Tenants can have no other zones.
}

// ParseOptions ignores the options of a particular driver.
func ParseOptions(options map[string]string) (o Options, err error) {
	if o.Nameservers, err = parseNames(options, OptionNameservers, ParseHostname); err != nil {
		return o, err
	}
	if o.Parents, err = parseNames(options, OptionParentDomains, ParseName); err != nil {
		return o, err
	}
	if o.OnlyParents, err = ParseBool(options, OptionOnlyParentDomains); o.OnlyParents && len(o.Parents) == 0 {
		return o, InvalidOption(OptionOnlyParentDomains, "needs the option "+OptionParentDomains)
	}
	return o, err
}

func parseNames(options map[string]string, key string, parse func(string) (string, error)) (names []string, err error) {
	if options[key] == "" {
		return nil, nil
	}
	for text := range strings.SplitSeq(options[key], ",") {
		name, err := parse(text)
		if err != nil {
			return nil, InvalidOption(key, "must be a comma-separated list of names, and one "+err.Error())
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// ParseBool reads an option that is false by default.
func ParseBool(options map[string]string, key string) (bool, error) {
	if !slices.Contains([]string{"", "true", "false"}, options[key]) {
		return false, InvalidOption(key, "must be true or false")
	}
	return options[key] == "true", nil
}

// InvalidOption is the error for an option. why completes the sentence.
func InvalidOption(key, why string) error {
	return hcp.InvalidField("/options/"+key, "invalid_option", "the option "+key+" "+why)
}
