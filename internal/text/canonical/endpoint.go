package canonical

import (
	"regexp"
	"strings"
)

// endpoints match, by driver, a URL as it is copied from a browser or from the configuration of another client.
var endpoints = map[string]*regexp.Regexp{
	"hyperv":  regexp.MustCompile(`^(?:https://)?([\w.:\[\]-]+)(?:/(?i:wsman)/?(?:\?.*)?|/?)$`),
	"proxmox": regexp.MustCompile(`^(?:https://)?([\w.:\[\]-]+)(?:/api2(?:/json|/extjs)?)?/?(?:#.*)?$`),
	"vsphere": regexp.MustCompile(`^(?:https://)?([\w.:\[\]-]+)(?:/(?:ui|vsphere-client)(?:[/#?].*)?|/(?:api|rest|sdk)/?|/sdk/vimService(?:\.wsdl)?|/?(?:#.*)?)$`),
}

// Endpoint reduces each URL of a cluster's endpoint to the scheme and host that its driver expects.
func Endpoint(driver, endpoint string) string {
	pattern, ok := endpoints[driver]
	if !ok {
		return endpoint
	}
	urls := strings.Split(endpoint, ",")
	for i, given := range urls {
		// What the driver accepts already is stored as it was given.
		base := strings.TrimSuffix(strings.TrimSuffix(strings.Trim(given, " /"), "/sdk"), "/wsman")
		if m := pattern.FindStringSubmatch(strings.TrimSpace(given)); m != nil && base != "https://"+m[1] {
			urls[i] = "https://" + m[1]
		}
	}
	return strings.Join(urls, ",")
}
