package vm

import (
	"os"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

func TestCreateRequest(t *testing.T) {
	a := command.NewApp(command.Program{
		Env: command.Environment{"HOME": t.TempDir()},
		IO:  command.Streams{In: strings.NewReader("\xff\x00binary")},
	})
	keys := a.Env["HOME"] + "/id.pub"
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHaSw601QLuAPAILOu5mzYiHEjI06gxucUPArdc/9DHt"
	if err := os.WriteFile(keys, []byte("# mine\n"+key+" one\n\n"+key+" two\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	in, err := createRequest(a, "web", &createFlags{image: "i", flavor: "f", sshKeys: []string{"~/id.pub", key + " three"}, userData: "-"})
	if err != nil || len(in.SSHKeys) != 3 || in.UserData != "" || in.UserDataBase64 != "/wBiaW5hcnk=" {
		t.Errorf("%v %+v", err, in)
	}
	private := a.Env["HOME"] + "/id"
	if err := os.WriteFile(private, []byte("-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n-----END"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{private, "/nope", "nonsense.pub"} {
		_, err := createRequest(a, "web", &createFlags{image: "i", flavor: "f", sshKeys: []string{bad}})
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}
