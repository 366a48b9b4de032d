package admission

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
)

// maxSSHKeys is also the maxItems of CreateVM.SSHKeys, which counts entries rather than keys.
const maxSSHKeys = 32

// sshKeys returns the keys in the entries of a request. The VM keeps copies of stored keys, and no reference to them.
func (s *Service) sshKeys(ctx context.Context, project hcp.ProjectID, entries []string) (all []string, err error) {
	for i, entry := range entries {
		keys, err := sshkey.Parse([]byte(entry))
		if err == nil {
			all = append(all, keys...)
			continue
		}
		if !errors.Is(err, sshkey.ErrPrivate) {
			stored, err := s.storedKey(ctx, project, entry)
			if err != nil {
				return nil, err
			}
			if stored != "" {
				all = append(all, stored)
				continue
			}
		}
		// The message never quotes the entry, which may be a part of a private key.
		detail := fmt.Sprintf("entry %d of ssh_keys: %v", i+1, err)
		if !sshkey.LooksLikeKey(entry) {
			detail = fmt.Sprintf("entry %d of ssh_keys: the project has no stored SSH key with this name or ID, and %v", i+1, err)
		}
		return nil, hcp.InvalidField("/ssh_keys", "invalid_ssh_key", detail)
	}
	if len(all) > maxSSHKeys {
		return nil, hcp.InvalidField("/ssh_keys", "invalid_ssh_key", fmt.Sprintf("there are %d SSH keys; the maximum is %d", len(all), maxSSHKeys))
	}
	return all, nil
}

// storedKey returns the text of a project's SSH key, given its name, ID or LRN. It is empty if there is no such key.
func (s *Service) storedKey(ctx context.Context, project hcp.ProjectID, ref string) (string, error) {
	k, isRegistered := s.Kinds.Named(sshkeys.Name)
	ref, err := catalog.Ref(ctx, s.Store, project, ref, k.Name)
	if !isRegistered || err != nil || !hcp.IsID(k.IDKind(), ref) && hcp.CheckName(ref) != nil {
		return "", nil
	}
	found, err := s.Find(ctx, project, k.Name, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && !found.Resource.AcceptsReferences() {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if err := selfservice.CheckResource(ctx, s.Store, "SSH key", found.Resource.Meta); err != nil {
		return "", err
	}
	var spec sshkeys.Spec
	err = json.Unmarshal(found.Resource.Spec, &spec)
	return spec.PublicKey, err
}
