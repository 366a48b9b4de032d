package cli

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const defaultServer = "http://127.0.0.1:8080"

// target is where a command goes and as whom.
type target struct {
	server    string
	serverVia string // "--server", "HCP_SERVER", "the context dev", "the default"
	token     secret
	tokenVia  string
	source    *tokenSource // Nil if the token cannot be read again.
	scope     hcp.Scope    // of a context's token, when known
	// storedToken is the token in the configuration file, if token is that one or has replaced it in a refresh.
	storedToken secret
	project     string
	context     string
	caFile      string
	// Of the context: see contextConfig.
	isReadOnly, isProtected bool
	colour                  colour
}

// target is worked out once: flag, then environment, then context. A context
// named by --context is as explicit as a flag and goes before the environment.
func (a *app) target() (target, error) {
	if a.known != nil {
		return *a.known, nil
	}
	x, err := a.chosenContext()
	if err != nil {
		return target{}, err
	}
	t := target{context: x.Name}
	a.chooseServer(&t, x)
	if x.Server == "" || maybeSameServer(t.server, x.Server) {
		t.isReadOnly, t.isProtected, t.colour = x.ReadOnly, x.Protected, tagColours[x.Colour]
	}
	if err := checkServer(t.server, t.serverVia, a); err != nil {
		return target{}, err
	}
	if err := a.chooseToken(&t, x); err != nil {
		return target{}, err
	}
	t.project = a.pick(a.global.project, a.env[envProject], x.Project)
	t.caFile = a.pick(a.global.caFile, a.env[envCAFile], x.CAFile)
	a.known = &t
	return t, nil
}

// pick orders flag, environment and context.
func (a *app) pick(flag, env, context string) string {
	if a.global.context != "" && context != "" {
		env = ""
	}
	for _, v := range []string{flag, env, context} {
		if v != "" {
			return v
		}
	}
	return ""
}

func (a *app) chosenContext() (contextConfig, error) {
	c, err := a.loadConfig()
	if err != nil {
		return contextConfig{}, err
	}
	name, via := a.global.context, "--context"
	if name == "" {
		name, via = a.env[envContext], envContext
	}
	if name == "" {
		name, via = c.Current, "the configuration file"
	}
	if name == "" {
		return contextConfig{}, nil
	}
	if x := c.find(name); x != nil {
		return *x, nil
	}
	return contextConfig{}, noContext(a, c, name, "set by "+via)
}

func (a *app) chooseServer(t *target, x contextConfig) {
	t.server = a.pick(a.global.server, a.env[envServer], x.Server)
	switch {
	case t.server == "":
		t.server, t.serverVia = defaultServer, "the default"
	case t.server == a.global.server:
		t.serverVia = "--server"
	case t.server == x.Server:
		t.serverVia = "the context " + x.Name
	default:
		t.serverVia = envServer
	}
	if sameServer(t.server, x.Server) {
		t.server = x.Server // The context's token goes only to the name that the context has.
	}
	t.server = canonicalServer(t.server)
}

// chooseToken never sends a context's token to another server than the context's.
func (a *app) chooseToken(t *target, x contextConfig) error {
	fromFile := func(name, via string) error {
		name = a.expandHome(name)
		token, err := readTokenFile(name)
		if err != nil {
			return usage("token_file_unreadable", "cannot read the token file from %s: %v", via, err)
		}
		t.token, t.tokenVia = token, via
		t.source = a.newTokenSource(token, name, func() secret { return rereadTokenFile(name) })
		if t.token == "" {
			return usage("token_file_empty", "the token file from %s, %s, is empty", via, name)
		}
		return nil
	}
	useContext := sameServer(t.server, x.Server)
	explicit := a.global.context != "" && useContext && (x.Token != "" || x.TokenFile != "")
	switch {
	case a.global.tokenFile != "":
		return fromFile(a.global.tokenFile, "--token-file")
	case a.env[envToken] != "" && !explicit:
		t.token, t.tokenVia = secret(strings.TrimSpace(a.env[envToken])), envToken
	case a.env[envTokenFile] != "" && !explicit:
		return fromFile(a.env[envTokenFile], envTokenFile)
	case useContext && x.Token != "":
		t.token, t.tokenVia, t.scope = a.latestToken(x), "the context "+x.Name, x.Scope
		t.storedToken = x.Token
		t.source = a.contextTokenSource(t.token, x)
	case useContext && x.TokenFile != "":
		err := fromFile(x.TokenFile, "the context "+x.Name)
		if source := a.contextTokenSource(t.token, x); source != nil {
			t.source = source // A later login replaces the context's token file with a token.
		}
		return err
	}
	if strings.ContainsFunc(string(t.token), isControl) {
		return usage("invalid_token", "the token from %s contains a line break or control character; it must be a single line", t.tokenVia)
	}
	return nil
}

// checkServer answers a URL that cannot be one before anything is sent.
func checkServer(raw, via string, a *app) error {
	u, err := url.Parse(raw)
	switch {
	case err != nil || u.Scheme == "" || u.Host == "" && u.Scheme != "http" && u.Scheme != "https":
		guess := "http://" + strings.TrimLeft(raw, "/:")
		f := usage("invalid_server", "the server URL from %s is invalid: %q; expected a URL such as %s", via, raw, defaultServer)
		if g, err := url.Parse(guess); err == nil && g.Host != "" && !strings.ContainsAny(raw, " \t\n") {
			f.Message = fmt.Sprintf("the server URL from %s has no scheme: %q", via, raw)
			f.Try = a.commandLine("version", "--server", guess)
		}
		return f
	case u.Scheme != "http" && u.Scheme != "https":
		return usage("invalid_server", "the server URL from %s has the scheme %q; it must be http or https", via, u.Scheme)
	case u.Hostname() == "":
		return usage("invalid_server", "the server URL from %s has no host: %q", via, raw)
	case u.User != nil:
		return usage("invalid_server", "the server URL from %s contains a user name or password; pass credentials in %s instead", via, envToken)
	case u.RawQuery != "" || u.Fragment != "":
		return usage("invalid_server", "the server URL from %s has a query or fragment; use only a scheme, host and port", via)
	}
	return nil
}

// signedIn is the target with a token.
func (a *app) signedIn() (target, error) {
	t, err := a.target()
	if err != nil {
		return t, err
	}
	if t.token == "" {
		return t, &failure{Code: hcp.CodeUnauthorized, Reason: "no_token",
			Message: "you are not logged in to " + t.server + ": no token found in " + envToken + ", " + envTokenFile + ", --token-file or the context",
			Try:     a.commandLine("login", "--token-stdin")}
	}
	return t, nil
}

// inProject is the target with a token and a project.
func (a *app) inProject() (target, error) {
	t, err := a.signedIn()
	if err != nil {
		return t, err
	}
	if t.project == "" {
		return t, usage("no_project", "no project is selected: pass --project, set %s, or use a context that has a project", envProject).
			withTry(a.commandLine("context", "list"))
	}
	return t, nil
}

// claims are what a token says of itself. hcpctl does not verify it: it only
// chooses what to show and which paths to ask.
type claims struct {
	Subject  string    `json:"sub"`
	Scope    hcp.Scope `json:"hcp_scope"`
	IssuedAt float64   `json:"iat"`
	Expires  float64   `json:"exp"`
}

func (t target) claims() (c claims, ok bool) {
	parts := strings.Split(t.token.reveal(), ".")
	if len(parts) != 3 {
		return c, false
	}
	b, err := base64.RawURLEncoding.DecodeString(parts[1])
	return c, err == nil && json.Unmarshal(b, &c) == nil
}

// isOps reports whether the token claims ops scope.
func (t target) isOps() bool {
	c, ok := t.claims()
	return ok && c.Scope == hcp.ScopeOps || t.scope == hcp.ScopeOps
}

// projectOf is the project a reference is looked up in: an LRN names its own,
// unless --project says otherwise.
func (a *app) projectOf(t target, ref string) string {
	if l, err := hcp.ParseLRN(ref); err == nil && l.Project != "" && a.global.project == "" {
		return string(l.Project)
	}
	return t.project
}
