package containers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

// revision is a template with all that its names meant at its deployment.
type revision struct {
	Number    int       `json:"number"`
	Job       hcp.JobID `json:"job"`
	CreatedAt time.Time `json:"created_at"`
	Template  template  `json:"template"`
	// IsRedeployed says that the verb redeploy has made it, and no change of the spec.
	IsRedeployed bool `json:"redeployed,omitempty"`

	Image  string           `json:"image"`
	Digest string           `json:"digest,omitempty"`
	Source *workload.Source `json:"source,omitempty"`
	// Secrets are by the names of their variables. The registry's has the name passwordKey.
	Secrets map[string]secretVersion `json:"secrets,omitempty"`

	// IsProven says that a replica has been healthy. Until then, Failure may say why not.
	IsProven bool   `json:"proven,omitempty"`
	Failure  string `json:"failure,omitempty"`
	// HasServed makes it the default of a rollback. It is cleared when a rollback leaves it.
	HasServed bool `json:"served,omitempty"`
}

type secretVersion struct {
	ID      string `json:"id"`
	Version int    `json:"version"`
}

const passwordKey, handlerVariable = "", "HCP_HANDLER"

// key has the random end of a job's ID, because a restored store repeats numbers.
func (r revision) key() string { return fmt.Sprintf("r%d-%s", r.Number, r.Job[len(r.Job)-10:]) }

// newRevision lacks its number, its job and its digest.
func newRevision(ctx context.Context, store persistence.Store, a app) (r revision, err error) {
	r = revision{Template: a.template, Image: a.template.Image}
	if r.Secrets, err = a.template.pinSecrets(ctx, store, a.Project); err != nil {
		return r, err
	}
	for name, v := range r.Secrets {
		if v.Version == 0 {
			return r, invalid("/secrets", "no_value", "the secret for "+cmp.Or(name, "the registry")+" has no value",
				"add one with hcpctl secret put")
		}
	}
	if a.Kind != KindFunction {
		return r, nil
	}
	runtime, runtimeErr := kind.Get[RuntimeSpec, struct{}](ctx, store, "", KindRuntime, a.template.Runtime)
	source, err := kind.Get[SourceSpec, SourceStatus](ctx, store, a.Project, KindSource, a.template.Source)
	if err := cmp.Or(runtimeErr, err); err != nil {
		return r, err
	}
	if source.Status.SHA256 == "" {
		return r, invalid("/source", "incomplete", "the upload of the source has not finished", "append its remaining parts, or upload it again")
	}
	r.Image = runtime.Spec.Image
	r.Source = &workload.Source{
		ID:       source.ID,
		SHA256:   source.Status.SHA256,
		Parts:    source.Status.Private.Parts,
		Language: runtime.Spec.Language,
	}
	return r, nil
}

// pinSecrets returns the versions that the template means now.
func (t template) pinSecrets(ctx context.Context, store persistence.Store, project hcp.ProjectID) (map[string]secretVersion, error) {
	refs, pinned := map[string]string{}, map[string]secretVersion{}
	maps.Copy(refs, t.Secrets)
	if t.Password != "" {
		refs[passwordKey] = t.Password
	}
	for name, text := range refs {
		ref, number, hasVersion := strings.Cut(text, "@")
		version, err := strconv.Atoi(number)
		if ref == "" || hasVersion && (err != nil || version < 1) {
			return nil, hcp.InvalidField("/secrets", "invalid_secret",
				"the value for "+name+" must be a secret, such as db-password or db-password@3")
		}
		secret, err := keyvault.FindSecret(ctx, store, project, ref)
		if hcp.IsCode(err, hcp.CodeNotFound) {
			// The text may be a value that was meant for env.
			return nil, invalid("/secrets", "unknown_secret", "the project has no secret with the name given for "+name, "see hcpctl secret list")
		} else if err != nil {
			return nil, err
		}
		pinned[name] = secretVersion{ID: secret.ID, Version: cmp.Or(version, secret.Status.LatestVersion)}
	}
	return pinned, nil
}

// render returns the revision for the gateways, with the values of its secrets.
func (r revision) render(ctx context.Context, store persistence.Store, sealer persistence.Sealer, project hcp.ProjectID,
) (workload.Revision, error) {
	t := r.Template
	out := workload.Revision{
		Number:     r.Number,
		Image:      r.Image,
		Command:    t.Command,
		Args:       t.Args,
		Env:        map[string]string{},
		Port:       t.Port,
		CPUMillis:  t.CPUMillis,
		MemoryMiB:  t.MemoryMiB,
		HealthPath: t.HealthPath,
		Source:     r.Source,
	}
	maps.Copy(out.Env, t.Env)
	if t.Handler != "" {
		out.Env[handlerVariable] = t.Handler
	}
	for name, v := range r.Secrets {
		value, err := v.read(ctx, store, sealer, project)
		if hcp.IsCode(err, hcp.CodeNotFound) || hcp.IsCode(err, hcp.CodeInvalidRequest) {
			return out, hcp.Errorf(hcp.CodeConflict, "secret_unusable", "revision %d cannot have its secret for %s: %s",
				r.Number, cmp.Or(name, "the registry"), hcp.AsError(err).Message).WithHint("deploy a revision with another secret or version")
		} else if err != nil {
			return out, err
		}
		if name == passwordKey { // A file with a token often ends with a line break.
			out.Login = &workload.Login{Username: t.Username, Password: strings.TrimRight(value, "\r\n")}
		} else {
			out.Env[name] = value
		}
	}
	if r.Source != nil {
		if _, err := kind.Get[SourceSpec, SourceStatus](ctx, store, project, KindSource, r.Source.ID); hcp.IsCode(err, hcp.CodeNotFound) {
			return out, hcp.Errorf(hcp.CodeConflict, "source_deleted", "the source of revision %d has been deleted", r.Number).
				WithHint("deploy its code again")
		} else if err != nil {
			return out, err
		}
	}
	return out, nil
}

func (v secretVersion) read(ctx context.Context, store persistence.Store, sealer persistence.Sealer, project hcp.ProjectID,
) (string, error) {
	secret, err := keyvault.FindSecret(ctx, store, project, v.ID)
	if err != nil {
		return "", err
	}
	value, err := keyvault.ReadValue(ctx, store, sealer, secret, v.Version)
	if err == nil && (value.Value == "" && value.ValueBase64 != "" || strings.Contains(value.Value, "\x00")) {
		err = hcp.Errorf(hcp.CodeInvalidRequest, "not_text", "its value is not text, which a variable needs")
	}
	return value.Value, err
}
