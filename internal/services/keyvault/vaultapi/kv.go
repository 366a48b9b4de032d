package vaultapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

// separator stands for a slash in the name of a secret, which cannot have one.
const separator = ":"

// maxVersions is both the default and the limit of a secret's keep_versions.
const maxVersions = 100

// maxTries bounds a change that keeps losing races. Each loss is the success of another client.
const maxTries = 100

// secret is a secret as the API shows it.
type secret struct {
	hcp.ResourceView
	keyvault.SecretSpec
	keyvault.SecretStatus
}

func (x *exchange) serveKV(endpoint, path string) (reply, error) {
	var serve func(name string) (reply, error)
	switch x.op + " " + endpoint {
	case "read config":
		return x.readConfig()
	case "list metadata":
		return x.listFolder(strings.TrimSuffix(path, "/"))
	case "read data":
		serve = x.readData
	case "write data":
		serve = x.writeData
	case "patch data":
		serve = x.patchData
	case "delete data":
		serve = x.deleteLatest
	case "read subkeys":
		serve = x.readSubkeys
	case "write delete", "write undelete", "write destroy":
		serve = func(name string) (reply, error) { return x.changeVersions(name, endpoint+"-version") }
	case "read metadata":
		serve = x.readMetadata
	case "write metadata", "patch metadata":
		serve = x.writeMetadata
	case "delete metadata":
		serve = x.deleteMetadata
	default:
		return reply{}, errUnsupportedOperation
	}
	name, err := secretName(path)
	if err != nil {
		return reply{}, err
	}
	return serve(name)
}

// secretName maps paths to names one to one. It refuses what the API would take for an ID.
func secretName(path string) (string, error) {
	name := strings.ReplaceAll(path, "/", separator)
	switch err := hcp.CheckName(name); {
	case strings.Contains(path, separator):
		return "", invalid("a path cannot contain a colon; the secret a:b has the path a/b")
	case slices.Contains(strings.Split(path, "/"), ""):
		return "", invalid("the path has an empty segment; remove the extra slash, or add the secret's name")
	case slices.ContainsFunc(strings.Split(path, "/"), isUnreachable):
		return "", invalid("a segment of the path is . or .., or begins or ends with white space; clients could not reach it")
	case hcp.IsID(hcp.IDKindOf(keyvault.KindSecret), strings.ToLower(name)):
		return "", invalid("the path looks like an ID; use the secret's name")
	case err != nil:
		return "", invalid("the path cannot be the name of a secret: %s", hcp.AsError(err).Message)
	}
	return name, nil
}

func isUnreachable(segment string) bool {
	return segment == "." || segment == ".." || segment != strings.TrimSpace(segment)
}

func (x *exchange) listFolder(folder string) (reply, error) {
	prefix := ""
	if folder != "" {
		name, err := secretName(folder)
		if err != nil {
			return reply{}, err
		}
		prefix = name + separator
	}
	return x.list(func(name string) string {
		below, isInFolder := strings.CutPrefix(name, prefix)
		segments := strings.Split(name, separator) // No path leads to a name such as a::b.
		if !isInFolder || slices.Contains(segments, "") || slices.ContainsFunc(segments, isUnreachable) {
			return ""
		}
		if subfolder, _, isDeeper := strings.Cut(below, separator); isDeeper {
			return subfolder + "/"
		}
		return below
	})
}

func (x *exchange) readConfig() (reply, error) {
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	if err := x.get(x.collection()+"?page_size=1", nil); err != nil {
		return reply{}, err
	}
	return x.respond(http.StatusOK, object{"cas_required": false, "delete_version_after": "0s", "max_versions": maxVersions})
}
