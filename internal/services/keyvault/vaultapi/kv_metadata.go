package vaultapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

func versionState(v keyvault.SecretVersion) object {
	return object{"created_time": v.CreatedAt, "deletion_time": v.DeletedAt, "destroyed": v.State == "destroyed"}
}

func describeVersion(v keyvault.SecretVersion, labels map[string]string) object {
	out := versionState(v)
	out["version"], out["custom_metadata"] = v.Version, customMetadata(labels)
	return out
}

func customMetadata(labels map[string]string) map[string]string {
	if len(labels) == 0 {
		return nil
	}
	return labels
}

// describe returns the metadata of a version, or nil if it is no longer kept.
func (s secret) describe(version int) object {
	for _, v := range s.Versions {
		if v.Version == version {
			return describeVersion(v, s.Labels)
		}
	}
	return nil
}

func (x *exchange) readMetadata(name string) (reply, error) {
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	var s secret
	if err := x.get(x.item(name), &s); isMissing(err) {
		return notFound()
	} else if err != nil {
		return reply{}, err
	}
	versions, oldest := object{}, 0 // Vault counts the oldest version only once it has dropped one.
	for _, v := range s.Versions {
		versions[strconv.Itoa(v.Version)] = versionState(v)
	}
	if len(s.Versions) > 0 && s.Versions[0].Version > 1 {
		oldest = s.Versions[0].Version
	}
	return x.respond(http.StatusOK, object{
		"created_time":         s.CreatedAt,
		"updated_time":         s.UpdatedAt,
		"current_version":      s.LatestVersion,
		"oldest_version":       oldest,
		"max_versions":         s.KeepVersions,
		"cas_required":         s.CASRequired,
		"delete_version_after": "0s",
		"custom_metadata":      customMetadata(s.Labels),
		"versions":             versions,
	})
}

// writeMetadata also serves a patch, which merges custom_metadata and creates no secret.
func (x *exchange) writeMetadata(name string) (reply, error) {
	keep, hasKeep, badKeep := x.params.count("max_versions")
	needsCAS, hasCAS, badCAS := x.params.boolean("cas_required")
	labels, badLabels := x.params.nested("custom_metadata")
	if err := cmp.Or(badKeep, badCAS, badLabels, x.params.refuseRest()); err != nil {
		return reply{}, err
	}
	in := object{}
	if hasKeep {
		in["keep_versions"] = cmp.Or(keep, maxVersions)
	}
	if hasCAS {
		in["cas_required"] = needsCAS
	}
	if labels != nil {
		in["labels"] = labels
	}
	if x.op == opPatch {
		err := x.update(x.item(name), mergePatchType, in)
		if isMissing(err) {
			return notFound()
		}
		return noContent(err)
	}
	return noContent(upsert(func() error { return x.update(x.item(name), jsonType, in) }, func() error {
		in["name"] = name
		defer delete(in, "name")
		return x.post(x.collection(), in, nil)
	}))
}

func (x *exchange) deleteMetadata(name string) (reply, error) {
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	return noContent(x.ignoreMissing(x.remove(x.item(name))))
}

func (x *exchange) deleteLatest(name string) (reply, error) {
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	var s secret
	if err := x.get(x.item(name), &s); err != nil || s.LatestVersion == 0 {
		return noContent(x.ignoreMissing(err))
	}
	return noContent(x.runOnVersions(s.ID, "delete-version", s.LatestVersion))
}

func (x *exchange) changeVersions(name, verb string) (reply, error) {
	versions, err := parseVersions(x.params.take("versions"))
	if err := cmp.Or(err, x.params.refuseRest()); err != nil {
		return reply{}, err
	}
	return noContent(x.runOnVersions(name, verb, versions...))
}

// runOnVersions skips a version that is gone, as Vault does.
func (x *exchange) runOnVersions(name, verb string, versions ...int) error {
	for _, version := range versions {
		err := x.post(x.item(name)+"/"+verb, object{"version": version}, nil)
		if err != nil && !hasReason(err, "no_version", "version_destroyed") {
			return x.ignoreMissing(err)
		}
	}
	return nil
}

// parseVersions reads a list of numbers, or a text that has them between commas.
func parseVersions(raw json.RawMessage) (versions []int, _ error) {
	var items []json.RawMessage
	if json.Unmarshal(raw, &items) != nil {
		items = []json.RawMessage{raw}
	}
	wrong := invalid("versions must be a list of 1 to %d version numbers", maxVersions)
	for _, item := range items {
		for text := range strings.SplitSeq(textOf(item), ",") {
			version, err := strconv.Atoi(strings.TrimSpace(text))
			if err != nil || version < 1 || len(versions) == maxVersions {
				return nil, wrong
			}
			versions = append(versions, version)
		}
	}
	if len(versions) == 0 {
		return nil, wrong
	}
	return versions, nil
}
