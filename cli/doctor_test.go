package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// healthy is a server whose whoami a test makes; its clock is that of the run.
func healthy(t *testing.T, me v1.WhoAmI, at time.Time) http.Handler {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/version", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", at.Format(http.TimeFormat))
		answer(w, 200, v1.Version{Version: Version(), API: "v1"})
	})
	mux.HandleFunc("GET /v1/whoami", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", at.Format(http.TimeFormat))
		if r.Header.Get("Authorization") != "Bearer tenant-token" {
			refuse(w, hcp.Errorf(hcp.CodeUnauthorized, "bad_token", "the token is not valid"), r.URL.Path)
			return
		}
		answer(w, 200, me)
	})
	return mux
}

func TestDoctorNamesTheRemedy(t *testing.T) {
	owner := v1.WhoAmI{Subject: "alice", Scope: hcp.ScopeTenant, ExpiresAt: testNow.Add(time.Hour), Projects: []v1.ProjectAccess{{Name: "demo", Roles: []string{"project-owner"}}}}
	for name, c := range map[string]struct {
		at     time.Time
		change func(*run)
		me     func(v1.WhoAmI) v1.WhoAmI
		exit   int
		want   []string
	}{
		"well":  {exit: 0, want: []string{"ok       server", "ok       clock", "project-owner in project demo"}},
		"clock": {at: testNow.Add(5 * time.Minute), exit: 0, want: []string{"warning  clock", "differs from the server's by -5m0s", "Try: synchronize the local clock"}},
		"token": {
			change: func(r *run) { r.env[command.EnvToken] = "old" },
			exit:   1,
			want:   []string{"failed   token", "the token is not valid", "Try: hcpctl login"},
		},
		"no token": {
			change: func(r *run) { delete(r.env, command.EnvToken) },
			exit:   1,
			want:   []string{"failed   token", "you are not logged in"},
		},
		"unreached": {
			change: func(r *run) { r.env[command.EnvServer] = "http://127.0.0.1:1" },
			exit:   1,
			want:   []string{"failed   server", "is unreachable", "Try: "},
		},
		"project": {
			change: func(r *run) { r.env[command.EnvProject] = "shop" },
			exit:   1,
			want:   []string{"failed   rights", "no role in project shop; available projects: demo"},
		},
		"variable": {change: func(r *run) { r.env["HCP_SERVR"] = "x" }, exit: 0, want: []string{"warning  configuration", "did you mean HCP_SERVER?"}},
		"config": {
			change: func(r *run) { os.WriteFile(r.env[command.EnvConfig], []byte("contexts: 5"), 0o600) },
			exit:   1,
			want:   []string{"failed   configuration", "is not valid"},
		},
		"expires":    {me: func(m v1.WhoAmI) v1.WhoAmI { m.ExpiresAt = testNow.Add(time.Minute); return m }, exit: 0, want: []string{"warning  token", "expires in 60s"}},
		"without it": {me: func(m v1.WhoAmI) v1.WhoAmI { m.Projects = nil; return m }, exit: 1, want: []string{"has no role in any project"}},
	} {
		t.Run(name, func(t *testing.T) {
			at, me := testNow, owner
			if !c.at.IsZero() {
				at = c.at
			}
			if c.me != nil {
				me = c.me(owner)
			}
			server := httptest.NewServer(healthy(t, me, at))
			defer server.Close()
			r := newRun(t).against(server.URL)
			if c.change != nil {
				c.change(r)
			}
			got := r.hcpctl("doctor")
			for _, want := range c.want {
				if got.code != c.exit || !strings.Contains(got.out, want) {
					t.Errorf("exit %d, want %d with %q\n%s%s", got.code, c.exit, want, got.out, got.err)
				}
			}
		})
	}
}

// A server with a certificate of its own authority is reached with --ca-file, and
// doctor says so where that is missing.
func TestAnAuthorityOfOnesOwn(t *testing.T) {
	server := httptest.NewTLSServer(healthy(t, v1.WhoAmI{Subject: "alice"}, testNow))
	defer server.Close()
	server.Config.ErrorLog = nil
	r := newRun(t).against(server.URL)
	r.hcpctl("doctor").expect(t, 1, "--ca-file FILE", "")
	ca := filepath.Join(t.TempDir(), "ca.pem")
	writePEM(t, ca, server.Certificate().Raw)
	r.hcpctl("version", "--ca-file", ca).expect(t, 0, "Server", "")
	r.hcpctl("context", "add", "dev", "--server", server.URL, "--ca-file", ca).expect(t, 0, "dev", "")
	r.hcpctl("context", "test", "dev").expect(t, 1, "the certificate is valid until", "")
	// A sign-in knew nothing of the authority: where there was one, nobody could sign in.
	r.stdin = "tenant-token"
	r.hcpctl("login", "--token-stdin", "--context", "fresh", "--server", server.URL, "--no-check").expect(t, 0, "fresh", "")
	r.hcpctl("whoami", "--context", "fresh").expect(t, hcp.ExitUnavailable, "", "--ca-file FILE or HCP_CA_FILE")
	r.env[command.EnvCAFile] = ca
	r.stdin = "tenant-token"
	r.hcpctl("login", "--token-stdin", "--context", "signed", "--server", server.URL).expect(t, 0, "signed", "")
	delete(r.env, command.EnvCAFile)
	r.hcpctl("whoami", "--context", "signed").expect(t, 0, "alice", "")
	r.hcpctl("version", "--ca-file", r.env[command.EnvConfig]).expect(t, hcp.ExitUsage, "", "no PEM certificate")
}

// A bundle goes to strangers: of every secret that was planted none may be in it.
func TestASupportBundleHoldsNoSecret(t *testing.T) {
	planted := map[string]string{
		"env": "planted-env-token", "context": "planted-context-token", "file": "planted-file-token", "proxy": "planted-proxy-password",
		"jwt": "eyJhbGciOiJub25lIn0.eyJwbGFudGVkIjoxfQ.planted-signature", "key": "hcpkey.aa.bb.planted-key", "words": "planted-password", "data": "planted-user-data",
		"pem": "planted+private+key", "nested": "planted-nested", "bearer": "planted-bearer",
	}
	text := "password=" + planted["words"] + " and " + planted["jwt"] + " and " + planted["key"] + "; Authorization: Bearer " + planted["bearer"] +
		"\n-----BEGIN PRIVATE KEY-----\n" + planted["pem"] + "\n-----END PRIVATE KEY-----\n"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/explain") {
			refuse(w, hcp.Errorf(hcp.CodeInternal, "x", "it said: %s", text), r.URL.Path)
			return
		}
		answer(w, 200, map[string]any{"name": "web-1", "description": text, "user_data": planted["data"], "echo": planted["env"] + planted["file"],
			"credentials": map[string]string{"user": planted["nested"]}, "items": []any{map[string]any{"description": text}}})
	}))
	defer server.Close()
	r := newRun(t).against(server.URL)
	token := filepath.Join(t.TempDir(), "token")
	os.WriteFile(token, []byte(planted["file"]+"\n"), 0o600)
	os.WriteFile(r.env[command.EnvConfig],
		[]byte("contexts:\n- name: a\n  server: http://a\n  token: "+planted["context"]+"\n- name: b\n  server: http://b\n  token_file: "+token+
			"\n"), 0o600)
	r.env[command.EnvToken], r.env["HTTPS_PROXY"] = planted["env"], "http://me:"+planted["proxy"]+"@proxy:3128"
	file := filepath.Join(t.TempDir(), "b.tar.gz")
	r.hcpctl("support-bundle", "--file", file, "--vm", "web-1", "--job", "job_1").expect(t, 0, "server/vm.json", "")
	all := unpacked(t, file)
	for what, secret := range planted {
		if strings.Contains(all, secret) {
			t.Errorf("%s is in it: %s", what, secret)
		}
	}
	for _, want := range []string{"doctor.json", "server/vm-explain.error.json", `"name": "web-1"`, "it said: "} {
		if !strings.Contains(all, want) {
			t.Errorf("%s is not in it", want)
		}
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v %v", info.Mode(), err)
	}
	r.hcpctl("support-bundle", "--file", file).expect(t, hcp.ExitUsage, "", "cannot write the bundle") // it replaces none
}

func unpacked(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	zip, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for archive := tar.NewReader(zip); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return all.String()
		}
		if err != nil {
			t.Fatal(err)
		}
		all.WriteString(h.Name + "\n")
		io.Copy(&all, archive)
	}
}

func TestPlugins(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the plugin of this test is a shell script")
	}
	dir := t.TempDir()
	script := "#!/bin/sh\necho \"$HCP_SERVER $HCP_PROJECT $HCP_CONTEXT [$*]\"\nexit 7\n"
	for _, name := range []string{"hcpctl-report", "hcpctl-vm"} {
		os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755)
	}
	os.WriteFile(filepath.Join(dir, "hcpctl-text"), []byte("no program"), 0o644)
	s := newStub(t)
	r := inContext(t, s.url)
	r.env["PATH"] = dir
	r.hcpctl("report", "--weekly", "a b").expect(t, 7, s.url+" demo prod [--weekly a b]\n", "")
	r.hcpctl("vm", "list", "-o", "json").expect(t, 0, "items", "") // never replaced
	r.hcpctl("plugin", "list", "-o", "name").expect(t, 0, "report\n", "vm is a built-in command")
	r.hcpctl("text").expect(t, hcp.ExitUsage, "", `has no command "text"`)
	r.hcpctl("token", "print").expect(t, 0, "tenant-token\n", "")
}
