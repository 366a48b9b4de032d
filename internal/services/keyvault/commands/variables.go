package commands

import (
	"bytes"
	"maps"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// secretVersion is what one read returns. The version 0 is the latest.
type secretVersion struct {
	secret  string
	version int
}

// source is where variables come from. If variable is empty, their names are derived.
type source struct {
	secretVersion
	field, variable string
}

// secretValue is the result of a read.
type secretValue struct {
	name  string
	bytes []byte
}

var (
	sourceForm    = regexp.MustCompile(`^([^@#]+)(?:@([1-9][0-9]{0,8}))?(?:#(.+))?$`)
	variableForm  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	notInVariable = regexp.MustCompile(`[^A-Z0-9_]`)
)

// reserved matches the variables that choose which code a program runs, or where it connects to. Whoever may write a
// secret must not gain control of the machines that read it.
var reserved = regexp.MustCompile(`^(` + strings.Join([]string{
	`(LD|DYLD|BASH|HCP|XDG|MALLOC|GLIBC|OPENSSL|GIT_CONFIG|NPM_CONFIG|DOTNET|CORECLR|COR|LUA)_.*`,
	`(PYTHON|PERL|RUBY).*`,
	`.*(PATH|HOME|ASKPASS|PAGER|EDITOR|_PROXY|_OPTIONS|_OPTS|_CA_BUNDLE|_CA_CERTS)`,
	`GIT_(SSH|SSH_COMMAND|CONFIG|DIR|EXTERNAL_DIFF|PROXY_COMMAND|SSL_.*)`,
	`ENV|IFS|SHELL|SHELLOPTS|BASHOPTS|PS[0-4]|PROMPT_COMMAND|ZDOTDIR|VISUAL|BROWSER|LESSOPEN|LESSCLOSE|TMPDIR|TMP|TEMP`,
	`HOSTALIASES|LOCALDOMAIN|SSL_CERT_(FILE|DIR)|SSLKEYLOGFILE|SSH_AUTH_SOCK|NODE_TLS_REJECT_UNAUTHORIZED|GODEBUG|GOFLAGS|KUBECONFIG`,
	`COMSPEC|PATHEXT|SYSTEMROOT|WINDIR|USERPROFILE|APPDATA`,
}, "|") + `)$`)

// parseSources reads the values of --env and --secret. No error repeats one, which may be a secret by mistake.
func parseSources(assignments, secrets []string) (sources []source, _ error) {
	for _, text := range assignments {
		variable, rest, _ := strings.Cut(text, "=")
		s, isValid := parseSource(rest)
		if !isValid || !variableForm.MatchString(variable) {
			return nil, failure.Usage("invalid_flag", "--env must be VAR=SECRET[@VERSION][#FIELD], such as DB_PASSWORD=db@3#password")
		}
		s.variable = variable
		sources = append(sources, s)
	}
	for _, text := range secrets {
		s, isValid := parseSource(text)
		if !isValid || s.field != "" {
			return nil, failure.Usage("invalid_flag", "--secret must be SECRET[@VERSION]; for a single field, use --env")
		}
		sources = append(sources, s)
	}
	return sources, nil
}

func parseSource(text string) (_ source, isValid bool) {
	parts := sourceForm.FindStringSubmatch(text)
	if parts == nil {
		return source{}, false
	}
	version, _ := strconv.Atoi(parts[2]) // It is 0 if it is omitted.
	return source{secretVersion: secretVersion{parts[1], version}, field: parts[3]}, true
}

// variablesOf returns the variables of all sources, or an error that has no part of a value.
func variablesOf(sources []source, values map[secretVersion]secretValue) (map[string]string, error) {
	variables, givenBy := map[string]string{}, map[string]string{}
	for _, s := range sources {
		secret := values[s.secretVersion]
		parts, err := s.parts(secret)
		if err != nil {
			return nil, err
		}
		for _, part := range slices.Sorted(maps.Keys(parts)) {
			name, err := s.variableFor(secret.name, part)
			switch other, isTaken := givenBy[foldCase(name)]; {
			case err != nil:
				return nil, err
			case isTaken:
				return nil, failure.Usage("duplicate_variable", "%s would be set twice, from the secrets %s and %s; name the variables with --env",
					name, other, secret.name)
			case bytes.IndexByte(parts[part], 0) >= 0:
				return nil, failure.Usage("binary_value", "the secret %s has a NUL byte, which a variable cannot hold; "+
					"read it with hcpctl secret value", secret.name)
			}
			variables[name], givenBy[foldCase(name)] = string(parts[part]), secret.name
		}
	}
	return variables, nil
}

// parts returns the values that the source passes, by the name of their field or secret.
func (s source) parts(secret secretValue) (map[string][]byte, error) {
	if s.field != "" {
		value, err := fieldOf(secret.name, secret.bytes, s.field)
		return map[string][]byte{s.field: value}, err
	}
	if fields := fieldsOf(secret.bytes); fields != nil && s.variable == "" {
		return fields, nil
	}
	return map[string][]byte{secret.name: secret.bytes}, nil
}

func (s source) variableFor(secret, part string) (string, error) {
	switch name := notInVariable.ReplaceAllString(strings.ToUpper(part), "_"); {
	case s.variable != "":
		return s.variable, nil
	case !variableForm.MatchString(name):
		return "", failure.Usage("invalid_variable", "the secret %s gives a variable whose name is empty or starts with a digit; "+
			"name the variable with --env", secret)
	case reserved.MatchString(name):
		return "", failure.Usage("reserved_variable", "the secret %s would set %s, which controls how programs run; "+
			"if you mean that, name the variable with --env", secret, name)
	default:
		return name, nil
	}
}

// foldCase returns the same text for two names that the operating system takes for one variable.
func foldCase(name string) string {
	if runtime.GOOS == "windows" {
		return strings.ToUpper(name)
	}
	return name
}
