// Package userdata finds mistakes that make cloud-init ignore a VM's user data. It only warns and never changes the
// data, which may be meant for a program that HCP does not know. Start reading at Warning.
package userdata

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/yamlfile"
)

const cloudConfig = "#cloud-config"

// otherHeaders start the other formats of cloud-init and of Cloudbase-Init.
var otherHeaders = []string{"#include", "#cloud-boothook", "#part-handler", "#upstart-job", "#cloud-config-archive", "#cloud-config-jsonp",
	"## template: jinja", "#ps1", "rem cmd", "-----begin certificate-----"}

var (
	jinjaHeader = regexp.MustCompile(`^#+\s*template\s*:\s*jinja`)
	// Cloudbase-Init finds these tags anywhere in the data.
	scriptTag = regexp.MustCompile(`<(powershell|script)>`)
)

// Warning says why the guest will not use the data as its writer intended. It returns "" if it finds no reason.
func Warning(data []byte) string {
	// cloud-init ignores leading white space and case when it looks for the header.
	text := strings.TrimSpace(string(data))
	first, rest, _ := strings.Cut(text, "\n")
	first = strings.ToLower(strings.TrimSpace(first))
	switch {
	case text == "" || isGzip(data) || isIgnition(data):
		return ""
	case strings.HasPrefix(text, "\ufeff"):
		return "it starts with a byte order mark, which hides the header from cloud-init; save it as UTF-8 without BOM"
	case strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff"):
		return "it is UTF-16 with a byte order mark, which cloud-init cannot read; save it as UTF-8 without BOM"
	case slices.ContainsFunc(otherHeaders, func(h string) bool { return strings.HasPrefix(first, h) }):
		return ""
	case strings.HasPrefix(first, "#!") && rest == "" && len(strings.Fields(first)) > 2,
		strings.HasPrefix(first, cloudConfig) && strings.Contains(first, ":"),
		strings.HasPrefix(first, cloudConfig) && rest == "" && first != cloudConfig:
		return "its content is on the same line as the header, so it has no effect; keep the line breaks (in a manifest, use | and not >)"
	case strings.HasPrefix(first, "#!") && data[0] != '#':
		return "white space precedes #!, so the script cannot be executed; remove it"
	case strings.HasPrefix(first, "#!"):
		return ""
	case strings.HasPrefix(first, cloudConfig):
		return cloudConfigWarning(data)
	case isMIME(data) || scriptTag.Match(data):
		return ""
	case strings.HasPrefix(first, "content-type: multipart"):
		return "the MIME-Version header is missing, so cloud-init will ignore it; add the line MIME-Version: 1.0"
	case jinjaHeader.MatchString(first):
		return `cloud-init will ignore it unless the header is exactly "## template: jinja"`
	case isBase64(text):
		return "it is base64, which cloud-init does not decode; decode it first"
	}
	return "the header is missing, so cloud-init will ignore it; the first line must be #cloud-config, or #! for a script"
}

func cloudConfigWarning(data []byte) string {
	node, err := yamlfile.One(data)
	if e, failed := errors.AsType[*yamlfile.Error](err); failed {
		if e.Class != yamlfile.Invalid {
			return ""
		}
		return "it is not a valid YAML document: " + strings.Replace(e.Error(), "invalid YAML: ", "", 1)
	}
	if node.Kind != yamlfile.Map && node.Kind != yamlfile.Null {
		return "cloud-init expects a YAML map after #cloud-config, but it is " + node.Kind.String()
	}
	if err := checkForPyYAML(data, node); err != nil {
		return "cloud-init cannot parse it: " + err.Error()
	}
	return ""
}

func isGzip(data []byte) bool { return bytes.HasPrefix(data, []byte{0x1f, 0x8b}) }

// isMIME applies the test that cloud-init does.
func isMIME(data []byte) bool {
	return bytes.Contains(bytes.ToLower(data[:min(len(data), 4096)]), []byte("mime-version:"))
}

func isIgnition(data []byte) bool {
	var config struct{ Ignition json.RawMessage }
	return json.Unmarshal(data, &config) == nil && config.Ignition != nil
}

// isBase64 reports whether the text decodes to user data, since many plain words are valid base64.
func isBase64(text string) bool {
	data, err := base64.StdEncoding.DecodeString(text)
	return err == nil && (bytes.HasPrefix(bytes.TrimSpace(data), []byte("#")) || isGzip(data) || isMIME(data) || isIgnition(data) || bytes.Contains(data, []byte(": ")))
}
