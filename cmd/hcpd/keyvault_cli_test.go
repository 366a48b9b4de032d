package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/cli"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// vaultMark is part of the values, and may appear only in the output of the commands that read one.
const vaultMark = "MARKED-PLAINTEXT"

// vaultCLI runs hcpctl with --debug against one server, and keeps its streams apart.
type vaultCLI struct {
	t *testing.T
	readyFile
}

// run requires an exit code, and stderr to have the problem and no value. It returns stdout.
func (v vaultCLI) run(code int, problem, stdin, command string, more ...string) string {
	v.t.Helper()
	var out, log locked
	env := []string{"HOME=" + v.t.TempDir(), "HCP_SERVER=" + v.URL, "HCP_TOKEN=" + v.Token, "HCP_PROJECT=" + v.Project}
	args := append(strings.Fields("--debug "+command), more...)
	got := cli.Main(v.t.Context(), args, env, cli.Stdio{In: strings.NewReader(stdin), Out: &out, Err: &log})
	if got != code || !strings.Contains(log.String(), problem) || strings.Contains(log.String(), vaultMark) {
		v.t.Fatalf("hcpctl %s exited with %d, want %d with %q and no value:\n%s%s", command, got, code, problem, out.String(), log.String())
	}
	return out.String()
}

// ok runs a command whose output must have no value, and match the pattern.
func (v vaultCLI) ok(stdin, command, pattern string) string {
	v.t.Helper()
	out := v.run(0, "", stdin, command)
	if strings.Contains(out, vaultMark) || !regexp.MustCompile(pattern).MatchString(out) {
		v.t.Errorf("hcpctl %s must print %q and no value:\n%s", command, pattern, out)
	}
	return out
}

func (v vaultCLI) prints(want, stdin, command string, more ...string) {
	v.t.Helper()
	if got := v.run(0, "", stdin, command, more...); got != want {
		v.t.Errorf("hcpctl %s printed %q, want %q", command, got, want)
	}
}

func TestKeyVaultCommands(t *testing.T) {
	t.Parallel()
	ready, _ := start(t, filepath.Join(t.TempDir(), "data"), "--dev")
	for name, test := range map[string]func(vaultCLI){
		"values": vaultKeepsValues, "keys": vaultUsesKeys, "manifests": vaultAppliesManifests, "exec": vaultRunsCommands,
	} {
		t.Run(name, func(t *testing.T) { test(vaultCLI{t, ready}) })
	}
}

func vaultKeepsValues(v vaultCLI) {
	v.ok(vaultMark, "secret create raw --value-file - --dry-run -o json", `"raw"`)
	v.ok("", "secret create raw", "raw")
	v.ok(vaultMark, "secret put raw --value-file - --if-version 0", "raw +1")
	v.run(hcp.ExitConflict, "version_moved", vaultMark, "secret put raw --value-file - --if-version 0")
	for _, value := range []string{
		"line\n", " \r\n", "\xef\xbb\xbfbom", "\xff\xfeu\x00", "a\x00b", "e\u0301\u2028\x1b[0m\ufffd", strings.Repeat("\x01", 64<<10),
	} {
		v.ok(value, "secret put raw --value-file -", "raw")
		v.prints(value, "", "secret value raw")
	}
	v.run(hcp.ExitUsage, "is empty", "", "secret put raw --value-file -")
	v.run(hcp.ExitUsage, "65536 bytes", strings.Repeat("x", 64<<10+1), "secret put raw --value-file -")
	v.run(hcp.ExitUsage, "does not exist", "", "secret put raw --value-file "+vaultMark)
	v.run(hcp.ExitUsage, "requires --value-file", "", "secret put raw")
	v.run(hcp.ExitUsage, "has no flag", "", "secret put raw --value-base64-file -")

	v.run(hcp.ExitUsage, "requires confirmation", "", "secret destroy-version raw --version 2")
	v.ok("", "secret destroy-version raw --version 2 --yes", "raw")
	v.run(hcp.ExitNotFound, "destroyed", "", "secret value raw --version 2")
	v.ok("", "secret delete raw --yes", "deleted")
	v.ok("", "secret list-deleted", `raw +secret_`)
	v.ok("", "secret undelete raw --name back", "back")
	v.prints(vaultMark, "", "secret value back --version 1")
	v.ok("", "secret describe back", `2 +destroyed`)
	v.ok("", "secret delete back --yes", "deleted")
}

func vaultUsesKeys(v vaultCLI) {
	const plaintext = vaultMark + "\x00\xff\n"
	id := strings.TrimSpace(v.ok("", "key create data --jq .id", "^vaultkey_"))
	old := v.ok(plaintext, "key encrypt data --associated-data row-1", `^vault:v1:\S+\n$`)
	v.ok("", "key rotate "+id, "data")
	rewrapped := v.ok(old, "key rewrap data --associated-data row-1", "^vault:v2:")
	v.prints(plaintext, " \r\n"+rewrapped, "key decrypt data --associated-data row-1")
	v.run(hcp.ExitUsage, "ciphertext", rewrapped, "key decrypt data")
	v.prints("1\n2\n", "", "key versions data -o name")
	wrapped := v.ok("", "key data-key data --bits 128 --without-plaintext -o name", "^vault:v2:")
	if got := v.run(0, "", wrapped, "key decrypt data"); len(got) != 16 {
		v.t.Errorf("the data key has %d bytes", len(got))
	}

	v.ok("", "key create release --type ed25519", "release")
	signature := v.ok("message", "key sign release", "^vault:v1:")
	v.ok("message", "key verify release --signature "+signature, "is valid")
	v.run(hcp.ExitFailed, "", "message\n", "key verify release --signature "+signature)
	v.ok("", "key versions release --jq .versions[-1].public_key", "^-----BEGIN PUBLIC KEY")
}

func vaultAppliesManifests(v vaultCLI) {
	const key = "{apiVersion: hcp/v1, kind: VaultKey, metadata: {name: applied, labels: {by: apply}}, spec: {rotation_days: 30}}\n---\n"
	const secret = "{apiVersion: hcp/v1, kind: Secret, metadata: {name: NAME, labels: {by: apply}}, spec: {SPEC}}\n---\n"
	text := strings.NewReplacer("NAME", "text", "SPEC", `value: " `+vaultMark+` e\u0301\r\n"`).Replace(secret)
	binary := strings.NewReplacer("NAME", "binary", "SPEC", "value_base64: /wA=").Replace(secret)
	for _, command := range []string{"diff -f -", "diff -f - -o json", "apply -f - --dry-run -o yaml", "apply -f - -o json"} {
		v.ok(key+text+binary, command, "text")
	}
	v.ok("", "key disable applied", "applied")
	v.ok(key+text+binary, "apply -f -", "")
	v.prints("true 1\n", "", "key get applied -o", "go-template={{.disabled}} {{.latest_version}}")
	v.prints("1\n", "", "secret get text --jq .latest_version")
	v.prints(" "+vaultMark+" e\u0301\r\n", "", "secret value text")
	v.ok(v.ok("", "export", "kind: Secret"), "diff -f - --detailed-exitcode", "")
	for _, spec := range []string{"value: [%s]", "value: {%s: 1}", "value_base64: %s", "value: *%s"} {
		spec = strings.Replace(spec, "%s", vaultMark, 1)
		v.run(hcp.ExitUsage, "", strings.NewReplacer("NAME", "bad", "SPEC", spec).Replace(secret), "apply -f -")
	}

	v.ok(key+text, "apply -f - --prune -l by=apply --yes", "binary")
	v.ok("", "secret undelete binary", "binary")
	v.prints("\xff\x00", "", "secret value binary")
	v.ok("", "secret delete -l by=apply --yes", "deleted")
}

func vaultRunsCommands(v vaultCLI) {
	v.ok(`{"user": "app", "db-port": 5432}`, "secret create db --value-file - -l app=shop", "db")
	v.ok(vaultMark+"\n", "secret create api-token --value-file -", "api-token")
	v.prints("5432", "", "secret value db --field db-port")
	const script = `printf '%s|' "$USER" "$DB_PORT" "$API_TOKEN" "$ONE" "${HCP_TOKEN:+token}"; /bin/cat`
	v.prints("app|5432|"+vaultMark+"\n|||stdin", "stdin", "secret exec -- sh -c", script)
	v.prints("app|5432|||token|", "", "secret exec -l app=shop --keep-token -- sh -c", script)
	v.ok(`{"user": "new"}`, "secret put db --value-file -", "db")
	v.prints("new|||app||", "", "secret exec --secret db --env ONE=db@1#user -- sh -c", script)
	v.run(42, "", "", "secret exec --secret db -- sh -c", "exit 42")
	v.run(127, "cannot run", "", "secret exec -- no-such-program")

	v.ok(vaultMark, "secret create ld-preload --value-file -", "")
	v.ok(vaultMark+"\x00", "secret create nul --value-file -", "")
	started := filepath.Join(v.t.TempDir(), "started")
	for flags, problem := range map[string]string{
		"": "LD_PRELOAD", "--secret nul": "NUL", "--secret db --env USER=api-token": "set twice", "--env " + vaultMark: "must be VAR=",
	} {
		v.run(hcp.ExitUsage, problem, "", "secret exec "+flags+" -- touch "+started)
	}
	for _, flags := range []string{"--secret db --secret missing", "--env A=db#missing", "--env A=api-token#user", "-l app=none"} {
		v.run(hcp.ExitNotFound, "", "", "secret exec "+flags+" -- touch "+started)
	}
	if _, err := os.Stat(started); err == nil {
		v.t.Error("a command was started despite an error")
	}
	v.ok("", "secret delete db api-token ld-preload nul --yes", "deleted")
}
