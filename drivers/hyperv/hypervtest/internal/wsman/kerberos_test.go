package wsman_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest/internal/wsman"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/winrs"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const realm = "LAB.EXAMPLE"

// kdc is MIT's Kerberos server on loopback.
type kdc struct {
	dir, address string
	stop         func()
}

func startKDC(t *testing.T) *kdc {
	t.Helper()
	testenv.NeedTools(t, "/usr/sbin/krb5kdc", "/usr/sbin/kdb5_util", "/usr/sbin/kadmin.local")
	k := &kdc{dir: t.TempDir()}
	k.configure(t)
	k.run(t, "kdb5_util", "create", "-s", "-P", "master", "-r", realm)
	// As in Active Directory, the login needs pre-authentication and the salt cannot be guessed.
	k.run(t, "kadmin.local", "addprinc", "+requires_preauth", "-e", "aes256-cts:special", "-pw", password, "hcp")
	k.run(t, "kadmin.local", "addprinc", "-randkey", "HTTP/localhost")

	// The KDC cannot choose its own port, so another process may take the port first.
	for range 5 {
		k.configure(t)
		cmd, exited := k.command("krb5kdc", "-n"), make(chan struct{})
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		go func() { _ = cmd.Wait(); close(exited) }()
		k.stop = func() { _ = cmd.Process.Kill(); <-exited }
		t.Cleanup(k.stop)
		var running bool
		eventually(t, "the KDC has started", func() bool {
			select {
			case <-exited:
				return true
			default:
				running = k.count("commencing operation") > 0
				return running
			}
		})
		if running {
			return k
		}
	}
	t.Fatalf("the KDC did not start: %s", k.log())
	return nil
}

func (k *kdc) configure(t *testing.T) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	k.address = l.Addr().String()
	_ = l.Close()
	conf := fmt.Sprintf(`[libdefaults]
default_realm = %[1]s
dns_lookup_kdc = false
[realms]
%[1]s = {
  kdc_listen = %[2]s
  kdc_tcp_listen = %[2]s
  database_name = %[3]s/principals
  key_stash_file = %[3]s/stash
}
[logging]
kdc = FILE:%[3]s/log
`, realm, k.address, k.dir)
	if err := os.WriteFile(filepath.Join(k.dir, "krb5.conf"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (k *kdc) command(name string, args ...string) *exec.Cmd {
	cmd, conf := exec.Command("/usr/sbin/"+name, args...), filepath.Join(k.dir, "krb5.conf")
	cmd.Env = []string{"KRB5_CONFIG=" + conf, "KRB5_KDC_PROFILE=" + conf, "USER=admin"}
	return cmd
}

func (k *kdc) run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := k.command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
}

// newKeytab replaces the host's key.
func (k *kdc) newKeytab(t *testing.T) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "keytab")
	k.run(t, "kadmin.local", "ktadd", "-k", file, "HTTP/localhost")
	keytab, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return keytab
}

func (k *kdc) log() string {
	text, _ := os.ReadFile(filepath.Join(k.dir, "log"))
	return string(text)
}

// count returns the number of log entries that contain text. The KDC writes each entry twice.
func (k *kdc) count(text string) int {
	entries := regexp.MustCompile(`krb5kdc\[.*`).FindAllString(k.log(), -1)
	return strings.Count(strings.Join(slices.Compact(entries), "\n"), text)
}

func TestKerberosWithARealKDC(t *testing.T) {
	k := startKDC(t)
	h := startHost(t, wsman.Config{Keytab: k.newKeytab(t), NoBasic: true})
	connect := func(password string, cfg winrs.Config) *winrs.Host {
		cfg.Credentials = h.credentials(t, map[string]string{"username": "hcp@lab.example", "password": password, "kdc": k.address})
		return h.connect(t, cfg)
	}
	c := connect(password, winrs.Config{URL: h.byName()})

	// masterzen/winrm's client asks the KDC again for every HTTP request.
	t.Run("one ticket serves all lanes", func(t *testing.T) {
		h.fillLanes(t, c)
		mustEcho(t, c, true)
		if n := k.count("TGS_REQ"); n != 1 {
			t.Errorf("%d ticket requests, want 1:\n%s", n, k.log())
		}
	})
	t.Run("a rejected ticket is replaced", func(t *testing.T) {
		h.SetKeytab(k.newKeytab(t))
		mustEcho(t, c, true)
	})
	t.Run("a wrong password causes two logins", func(t *testing.T) {
		wantRejected(t, connect("wrong", winrs.Config{URL: h.byName()}))
		if n := k.count("PREAUTH_FAILED"); n != 2 {
			t.Errorf("%d logins failed:\n%s", n, k.log())
		}
	})
	t.Run("an IP address has no ticket", func(t *testing.T) {
		err := echo(t.Context(), connect(password, winrs.Config{}), true, "")
		wantFailure(t, err, winrs.AuthFailed, false)
		if !strings.Contains(err.Error(), "HTTP/127.0.0.1") {
			t.Errorf("the error does not name the principal: %v", err)
		}
	})
	t.Run("a dead KDC is not a wrong password", func(t *testing.T) {
		k.stop()
		mustEcho(t, c, true)
		fresh := connect(password, winrs.Config{URL: h.byName()})
		for range 3 {
			wantFailure(t, echo(t.Context(), fresh, true, ""), winrs.Unreachable, false)
		}
	})
}
