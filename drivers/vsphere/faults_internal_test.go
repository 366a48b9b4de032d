package vsphere

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// govmomiFaults returns every fault type in govmomi's source, by name.
func govmomiFaults(t *testing.T) map[string]types.BaseMethodFault {
	t.Helper()
	dir, err := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.Dir}}", "github.com/vmware/govmomi/vim25/types").Output()
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(strings.TrimSpace(string(dir)), "types.go"), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	faults := map[string]types.BaseMethodFault{}
	ast.Inspect(file, func(n ast.Node) bool {
		if spec, is := n.(*ast.TypeSpec); is {
			// govmomi also defines an XML element type for each fault, which is no struct literal.
			_, isStruct := spec.Type.(*ast.StructType)
			if kind, isKnown := types.TypeFunc()(spec.Name.Name); isKnown && isStruct {
				if f, isFault := reflect.New(kind).Interface().(types.BaseMethodFault); isFault {
					faults[spec.Name.Name] = f
				}
			}
		}
		return true
	})
	return faults
}

// VS13: faults were matched by their exact type, so most subtypes became an internal error.
func TestEveryFaultOfAKnownFamilyIsClassified(t *testing.T) {
	faults := govmomiFaults(t)
	for name := range knownFaults {
		if faults[name] == nil {
			t.Errorf("govmomi has no fault %s", name)
		}
	}
	for name, f := range faults {
		e := faultError(f, errText(name))
		switch f.(type) {
		case types.BaseVmConfigFault, types.BaseInvalidState, types.BaseInsufficientResourcesFault, types.BaseSnapshotFault,
			types.BaseInvalidDatastore, types.BaseInvalidArgument, types.BaseSecurityError, types.BaseInvalidLogin,
			types.BaseNotEnoughLicenses, types.BaseMigrationFault, types.BaseTaskInProgress, types.BaseResourceInUse:
			if e.Code == hcp.CodeInternal {
				t.Errorf("%s is an internal error", name)
			}
		case types.BaseHostCommunication, types.BaseHostConnectFault:
			if !drivers.IsLocal(e) {
				t.Errorf("%s is no local fault: %v", name, e)
			}
		}
	}
	for name, reason := range map[string]string{
		"InvalidHostState": "host_gone", "InvalidHostConnectionState": "unreachable", "CannotAccessNetwork": "refused",
		"NumVirtualCpusNotSupported": "refused", "MemorySizeNotSupported": "refused", "TooManySnapshotLevels": "no_snapshot",
		"NotAuthenticated": "auth_failed", "NoPermission": "forbidden", "PasswordExpired": "auth_failed", "NotEnoughLogicalCpus": "no_room",
		"InaccessibleFTMetadataDatastore": drivers.ReasonStorageOffline, "VAppTaskInProgress": "busy", "SystemError": "hypervisor_error",
	} {
		if got := faultError(faults[name], errText(name)); got.Reason != reason {
			t.Errorf("%s gives %v, want the reason %s", name, got, reason)
		}
	}
}

// A quiesced snapshot that failed with a generic fault, or that an operator canceled because the
// guest hung, was not retried without quiescing.
func TestAQuiescedSnapshotFallsBackUnlessItsFaultMeansWaiting(t *testing.T) {
	for _, c := range []struct {
		fault     types.BaseMethodFault
		fallsBack bool
	}{
		{&types.ApplicationQuiesceFault{}, true}, {&types.GenericVmConfigFault{}, true}, {&types.SystemError{}, true},
		{&types.RequestCanceled{}, true}, {&types.TaskInProgress{}, false}, {&types.HostNotConnected{}, false},
		{&types.InaccessibleDatastore{}, false},
	} {
		if got := mayBeQuiesceFault(c.fault); got != c.fallsBack {
			t.Errorf("%T: the fallback is %t, want %t", c.fault, got, c.fallsBack)
		}
	}
}
