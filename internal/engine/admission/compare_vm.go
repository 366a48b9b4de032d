package admission

import (
	"context"
	"crypto/subtle"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// CompareVM says which values differ from those that a VM was created with.
func (s *Service) CompareVM(ctx context.Context, vm hcp.VM, in v1.CompareVM, mayReadUserData bool) (v1.Comparison, error) {
	out := v1.Comparison{Fields: []v1.ComparedField{}}
	if len(in.SSHKeys) > 0 {
		compared, err := s.compareSSHKeys(ctx, vm, in.SSHKeys)
		if err != nil {
			return out, err
		}
		out.Fields = append(out.Fields, compared)
	}
	if in.UserData != "" {
		compared, err := s.compareUserData(vm, in.UserData, mayReadUserData)
		if err != nil {
			return out, err
		}
		out.Fields = append(out.Fields, compared)
	}
	return out, nil
}

func (s *Service) compareSSHKeys(ctx context.Context, vm hcp.VM, entries []string) (v1.ComparedField, error) {
	keys, err := s.sshKeys(ctx, vm.Project, entries)
	if hcp.IsCode(err, hcp.CodeInvalidRequest) { // A stored key may have been deleted since.
		return v1.ComparedField{Name: "ssh_keys", Result: v1.CompareUnknown, Reason: hcp.AsError(err).Message}, nil
	}
	asSet := func(keys []string) []string { return slices.Compact(slices.Sorted(slices.Values(keys))) }
	return setAtCreation("ssh_keys", slices.Equal(asSet(keys), asSet(vm.SSHKeys))), err
}

func (s *Service) compareUserData(vm hcp.VM, value string, mayRead bool) (compared v1.ComparedField, err error) {
	if !mayRead {
		return v1.ComparedField{Name: "user_data", Result: v1.CompareUnknown, Reason: "that requires the vm.clone permission"}, nil
	}
	var stored []byte
	if len(vm.UserData) > 0 {
		if stored, err = s.Sealer.Open(vm.UserData, hcp.UserDataContext(vm.ID)); err != nil {
			return compared, hcp.Errorf(hcp.CodeInternal, "unseal", "the user data could not be decrypted").WithCause(err)
		}
	}
	return setAtCreation("user_data", subtle.ConstantTimeCompare(stored, []byte(value)) == 1), nil
}

func setAtCreation(field string, isEqual bool) v1.ComparedField {
	if isEqual {
		return v1.ComparedField{Name: field, Result: v1.CompareEqual}
	}
	return v1.ComparedField{Name: field, Result: v1.CompareFixed, Reason: "only a new VM gets it; delete and recreate the VM to use it"}
}
