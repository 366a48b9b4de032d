package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// maxToken is far above any real token.
const maxToken = 64 << 10

func (a *app) loginCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "login", Short: "Log in and save the token in a context", Args: a.wantArgs(0, 0, ""),
		Long: "Log in with a browser through the server's identity provider, or read a token or access key from standard input. The token is saved in the current context " +
			"or in the one given by --context, which is created if needed. After a browser login, hcpctl refreshes the token automatically. " +
			"The authorities in --ca-file are also trusted for the identity provider. Only you can read the configuration file. Secrets are never passed on the command line.",
		Example: examples(example{"Log in with a browser on this or another device", "login"}, example{"Log in as an operator", "login --ops --context ops"},
			example{"Log in at a provider that requires a client secret", "login --client-secret-stdin < secret"},
			example{"Log in with a token", "login --token-stdin < token"},
			example{"Log in as a service account", "login --access-key-stdin --context ci --server https://hcp.example.com < key"}),
	}
	tokenStdin := cmd.Flags().Bool("token-stdin", false, "read the token from standard input")
	keyStdin := cmd.Flags().Bool("access-key-stdin", false, "read a service account access key from standard input and exchange it for a token")
	secretStdin := cmd.Flags().Bool("client-secret-stdin", false, "read the OIDC client secret for a browser login from standard input")
	provider := cmd.Flags().String("provider", "", "identity provider to use if the server has several")
	isOps := cmd.Flags().Bool("ops", false, "log in as an operator")
	noCheck := cmd.Flags().Bool("no-check", false, "save the token without validating it on the server")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *tokenStdin && *keyStdin {
			return usage("invalid_flag", "--token-stdin and --access-key-stdin are mutually exclusive")
		}
		if *secretStdin && (*tokenStdin || *keyStdin) {
			return usage("invalid_flag", "--client-secret-stdin is for a browser login; it cannot be combined with --token-stdin or --access-key-stdin")
		}
		c, err := a.loadConfig()
		if err != nil {
			return err
		}
		x, err := a.loginContext(c, cmp.Or(a.global.context, a.env[envContext], c.Current, "default"))
		if err != nil {
			return err
		}
		a.known = &target{server: x.Server, serverVia: "the context " + x.Name, project: x.Project, context: x.Name, caFile: x.CAFile}
		var token, clientSecret secret
		if *secretStdin {
			if clientSecret, err = a.readSecret("client secret"); err != nil {
				return err
			}
		}
		var browser *savedLogin
		switch {
		case *tokenStdin:
			token, err = a.readSecret("token")
		case *keyStdin:
			token, err = a.exchangeKey(cmd.Context())
		default:
			if browser, err = a.signIn(cmd.Context(), x, *provider, *isOps, clientSecret); err == nil {
				token = secret(browser.IDToken)
			}
		}
		if err != nil {
			return err
		}
		return a.login(cmd.Context(), x, token, browser, *noCheck)
	}
	return cmd
}

// readSecret reads one line from standard input.
func (a *app) readSecret(what string) (secret, error) {
	if a.term.in {
		a.note("Paste the %s, then press Ctrl-D.", what)
	}
	b, err := readLimited(a.io.In, maxToken, what)
	if err != nil {
		return "", err
	}
	s := strings.TrimSpace(string(b))
	if s == "" || strings.ContainsFunc(s, isControl) {
		return "", usage("invalid_token", "no %s found on standard input; expected a single line", what)
	}
	return secret(s), nil
}

func (a *app) exchangeKey(ctx context.Context) (secret, error) {
	key, err := a.readSecret("access key")
	if err != nil {
		return "", err
	}
	c, err := a.connect(*a.known)
	if err != nil {
		return "", err
	}
	t, err := c.ExchangeKey(ctx, key.reveal())
	if err != nil {
		return "", a.about("", "", "").failed(err)
	}
	return secret(t.Token), nil
}

// loginContext is the context that a token is kept in.
func (a *app) loginContext(c *configFile, name string) (contextConfig, error) {
	x := contextConfig{Name: name}
	if old := c.find(name); old != nil {
		x = *old
	}
	x = mergeContext(x, contextConfig{Server: a.pick(a.global.server, a.env[envServer], x.Server), Project: a.pick(a.global.project, a.env[envProject], x.Project),
		CAFile: absolute(a.pick(a.global.caFile, a.env[envCAFile], x.CAFile))})
	if x.Server == "" {
		x.Server = defaultServer
	}
	x.Name, x.Server = name, canonicalServer(x.Server)
	return x, checkServer(x.Server, "the context "+name, a)
}

// login saves a token in a context. browser is nil unless the token comes from a browser login.
func (a *app) login(ctx context.Context, x contextConfig, token secret, browser *savedLogin, noCheck bool) error {
	a.known.token = token
	var me v1.WhoAmI
	if !noCheck {
		var err error
		if me, err = a.me(ctx); err != nil {
			f := a.about("", "", "").failed(err)
			if browser != nil && f.Reason == "bad_token" {
				f.Try, f.Hint = "", "ask your operator to check the settings of identity provider "+browser.Client.Provider
			}
			return f
		}
	}
	c, err := a.updateConfig(func(c *configFile) (err error) {
		// Another command may have changed the context while the user signed in.
		if x, err = a.loginContext(c, x.Name); err != nil {
			return err
		}
		if !sameServer(x.Server, a.known.server) {
			return &failure{Code: hcp.CodeConflict, Reason: "context_changed", Hint: "check the context, then log in again", Try: a.commandLine("context", "list"),
				Message: "the context " + x.Name + " was removed or pointed to another server during login; the token was not saved"}
		}
		x.Token, x.TokenFile, x.Scope = token, "", me.Scope
		if x.Project == "" && len(me.Projects) == 1 {
			x.Project = me.Projects[0].Name
		}
		c.put(x)
		c.use(x.Name)
		if browser == nil {
			return nil
		}
		return a.saveNewLogin(*browser)
	})
	if err != nil {
		return err
	}
	a.warnAboutToken(me)
	a.note("Logged in to %s (context %s).", x.Server, x.Name)
	return showOne(a, contextListing, viewOfContext(c, x))
}

func (a *app) logoutCommand() *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Revoke the token and remove it from the context", Args: a.wantArgs(0, 0, ""),
		Long:    "Revoke the current token on all nodes and remove it from the context. After a browser login, the refresh token is deleted, and revoked if the identity provider supports that. You can also use this command to revoke a leaked token.",
		Example: examples(example{"Log out of the current context", "logout"}, example{"Revoke a leaked token", "logout --token-file leaked-token"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := a.signedIn()
			if err != nil {
				return err
			}
			t.source = nil // If this token is no longer valid, its replacement must not be revoked instead.
			client, err := a.connect(t)
			if err != nil {
				return err
			}
			if err := client.SignOut(cmd.Context()); err != nil && (!hcp.IsCode(err, hcp.CodeUnauthorized) || hcp.AsError(err).Reason == reasonNotHCP) {
				return a.about("", "", "").failed(err)
			}
			if err := a.forgetToken(cmd.Context(), t); err != nil {
				return err
			}
			if a.isForPeople() {
				a.note("Logged out of %s.", t.server)
				return nil
			}
			return a.printDocument(map[string]any{"server": t.server, "signed_out": true})
		},
	}
}

// forgetToken removes the target's token from its context. If the context does not hold that token, the
// configuration file need not be writable.
func (a *app) forgetToken(ctx context.Context, t target) error {
	holds := func(c *configFile) bool {
		x := c.find(t.context)
		return x != nil && x.Token != "" && (x.Token == t.token || x.Token == t.storedToken || a.latestToken(*x) == t.token)
	}
	c, err := a.loadConfig()
	if err != nil || !holds(c) {
		return err
	}
	a.revokeLogin(ctx, *c.find(t.context), t.caFile)
	_, err = a.updateConfig(func(c *configFile) error {
		if x := c.find(t.context); holds(c) {
			x.Token, x.Scope = "", ""
		}
		return nil
	})
	return err
}

// me asks the server who the token is.
func (a *app) me(ctx context.Context) (v1.WhoAmI, error) {
	t, err := a.signedIn()
	if err != nil {
		return v1.WhoAmI{}, err
	}
	c, err := a.connect(t)
	if err != nil {
		return v1.WhoAmI{}, err
	}
	return c.WhoAmI(ctx)
}

func (a *app) warnAboutToken(me v1.WhoAmI) {
	if a.isForPeople() {
		for _, warning := range me.Warnings {
			a.warn(warning)
		}
	}
}

func (a *app) whoamiCommand() *cobra.Command {
	return &cobra.Command{
		Use: "whoami", Short: "Show your identity and permissions", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Show your subject, projects and roles", "whoami"}, example{"Include every allowed action, as JSON", "whoami -o json"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			me, err := a.me(cmd.Context())
			if err != nil {
				return a.about("", "", "").failed(err)
			}
			a.warnAboutToken(me)
			t := a.known
			details := [][2]string{{"Subject", me.Subject}, {"Scope", string(me.Scope)}, {"Roles", strings.Join(me.Roles, ", ")},
				{"Server", t.server + " (" + t.serverVia + ")"}, {"Token", "from " + t.tokenVia + ", expires " + orDash(rfc3339(me.ExpiresAt))},
				{"Project", t.project}, {"Context", t.context}}
			for _, p := range me.Projects {
				details = append(details, [2]string{"Member of", p.Name + " (" + strings.Join(p.Roles, ", ") + ")"})
			}
			l := listing[v1.WhoAmI]{noun: "subjects", name: func(w v1.WhoAmI) string { return w.Subject }}
			return showDetails(a, l, me, details)
		},
	}
}

// versions is what `hcpctl version` tells.
type versions struct {
	Client string      `json:"client"`
	Server *v1.Version `json:"server,omitempty"`
}

func (a *app) versionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "version", Short: "Show the client and server versions", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Show both versions", "version"}, example{"Show the client version without contacting the server", "version --client"}),
	}
	clientOnly := cmd.Flags().Bool("client", false, "show only the client version")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		v := versions{Client: Version()}
		if !*clientOnly {
			server, err := a.serverVersion(cmd.Context())
			if err != nil {
				return a.about("", "", "").failed(err)
			}
			v.Server = &server
		}
		details := [][2]string{{"Client", v.Client}}
		if v.Server != nil {
			details = append(details, [2]string{"Server", v.Server.Version + " (" + a.known.server + ")"}, [2]string{"API", v.Server.API})
		}
		l := listing[versions]{noun: "versions", name: func(v versions) string { return v.Client }}
		return showDetails(a, l, v, details)
	}
	return cmd
}

func (a *app) serverVersion(ctx context.Context) (v1.Version, error) {
	t, err := a.target()
	if err != nil {
		return v1.Version{}, err
	}
	t.token = "" // none is needed, so none is sent
	c, err := a.connect(t)
	if err != nil {
		return v1.Version{}, err
	}
	v, err := c.Version(ctx)
	if err == nil && v.Version == "" {
		return v, hcp.Errorf(hcp.CodeInternal, reasonBadAnswer, "the response is not from an HCP server")
	}
	return v, err
}
