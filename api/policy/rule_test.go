package policy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/policy"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func input() policy.Input {
	return policy.Input{Action: hcp.VerbCreate, Subject: "alice", Project: "demo", Now: time.Date(2026, 12, 18, 17, 0, 0, 0, time.UTC), VM: hcp.VM{
		Name: "web-1", Labels: map[string]string{"tier": "gold", "cost-center": "42"}, ZoneName: "north", Region: "eu", Networks: []string{"lan"},
		Image: hcp.ImagePin{Name: "debian", Version: "13", Firmware: hcp.FirmwareUEFI}, Flavor: hcp.FlavorPin{Name: "large", VCPUs: 8, MemoryMiB: 16384, DiskGiB: 100},
		Desired: hcp.Desired{Power: hcp.PowerRunning}}}
}

func env(t testing.TB) *policy.Env {
	t.Helper()
	e, err := policy.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func TestExpressionsJudgeWhatTheySpeakOf(t *testing.T) {
	e := env(t)
	for expression, want := range map[string]bool{
		`true`: true, `false`: false,
		`!("cost-center" in vm.labels)`: false, `!("owner" in vm.labels)`: true, `!has(vm.labels.tier)`: false,
		`vm.labels["tier"] == "gold"`: true, `vm.vcpus > 4`: true, `vm.vcpus > 8 || vm.memory_mib > 32768`: false,
		`!(vm.zone in ["north", "south"])`: false, `vm.zone != "south"`: true, `vm.image.startsWith("win")`: false,
		`vm.firmware == "uefi" && vm.disk_gib >= 100`: true, `now.getDayOfWeek() == 5 && now.getHours() >= 16`: true,
		`action == "vm.create" && subject == "alice" && project == "demo"`: true, `vm.networks.exists(n, n == "lan")`: true,
		`vm.name.matches("^[a-z]+-[0-9]+$")`: true, `vm.power == "running" && !vm.has_user_data`: true,
	} {
		r, err := e.Compile(hcp.Policy{Deny: expression})
		if err != nil {
			t.Errorf("%s: %v", expression, err)
			continue
		}
		if got, note := r.Denies(t.Context(), input()); got != want || note != "" {
			t.Errorf("%s is %v (%s)", expression, got, note)
		}
	}
}

func TestWhatIsNoExpressionIsRefusedAndNotRepeated(t *testing.T) {
	e := env(t)
	for _, expression := range []string{``, `vm.`, `vm.s3cret == 1`, `"s3cret"`, `vm.vcpus`, `vm.vcpus > "s3cret"`, strings.Repeat("(", 500) + "true" + strings.Repeat(")", 500),
		strings.Repeat("true || ", 600) + "true", `[1,2].map(x, [1,2].map(`, "\x00", `vm.name.matches("[")`} {
		r, err := e.Compile(hcp.Policy{Deny: expression})
		if err == nil { // some faults show only when it works
			if denied, note := r.Denies(t.Context(), input()); !denied || note == "" {
				t.Errorf("%.40q was taken and is %v", expression, denied)
			}
			continue
		}
		if !hcp.IsCode(err, hcp.CodeInvalidRequest) || strings.Contains(err.Error(), "s3cret") || len(hcp.AsError(err).Fields) != 1 {
			t.Errorf("%.40q: %v", expression, err)
		}
	}
}

// A guardrail that needed a label let everything through that had no labels at all.
func TestAnExpressionThatFailsForbids(t *testing.T) {
	r, err := env(t).Compile(hcp.Policy{Deny: `vm.labels["absent"] == "x"`})
	if err != nil {
		t.Fatal(err)
	}
	if denied, note := r.Denies(t.Context(), input()); !denied || !strings.Contains(note, "no such key") {
		t.Errorf("denied %v: %q", denied, note)
	}
}

// One rule of an operator could keep a processor busy for each call of every tenant.
func TestARuleThatWouldWorkForAgesIsStopped(t *testing.T) {
	list := "[" + strings.TrimSuffix(strings.Repeat("1,", 100), ",") + "]"
	r, err := env(t).Compile(hcp.Policy{Deny: list + ".all(a, " + list + ".all(b, " + list + ".all(c, " + list + ".all(d, a+b+c+d > 0))))"})
	if err != nil {
		t.Fatal(err)
	}
	if denied, note := r.Denies(t.Context(), input()); !denied || !strings.Contains(note, "cost") && !strings.Contains(note, "interrupted") {
		t.Errorf("denied %v: %q", denied, note)
	}
}

func FuzzPolicyExpression(f *testing.F) {
	e := env(f)
	for _, seed := range []string{`vm.vcpus > 4`, `!("a" in vm.labels)`, `vm.networks.all(n, n.matches("x*"))`, `now.getHours() > 3 ? true : vm.zone == 'x'`, `[[1]].exists(x, x[0] == 1)`,
		`{"a": vm.labels}["a"]["b"] == "c"`, `duration("1h") > duration("2s")`, `1/0 == 1`, `"\x00" + vm.name == b"a"`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, expression string) {
		r, err := e.Compile(hcp.Policy{Deny: expression})
		if err != nil {
			if !hcp.IsCode(err, hcp.CodeInvalidRequest) {
				t.Fatalf("%v", err)
			}
			return
		}
		if denied, note := r.Denies(t.Context(), input()); note != "" && !denied {
			t.Fatalf("it failed (%s) and let the call pass", note)
		}
	})
}
