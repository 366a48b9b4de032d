package command

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// pathLike matches a line that starts like a path, is one word with a separator, or has the extension of a key or text file.
var pathLike = regexp.MustCompile(`^(~|\.{0,2}/).*$|^\S*[/\\]\S*$|^.*\.(?i:pub|pem|ppk|key|crt|txt|json|ya?ml)$`)

// MeansFile reports whether a flag value is -, names an existing file, or looks like a path.
func (a *App) MeansFile(value string) bool {
	if sshkey.LooksLikeKey(value) { // A key's comment may end like a file name.
		return false
	}
	info, err := os.Stat(a.ExpandHome(value))
	return value == "-" || err == nil && !info.IsDir() || pathLike.MatchString(value)
}

// textOrFile returns the text of a flag that takes the text itself, a file, or - for standard input.
func (a *App) textOrFile(flag, value string) (string, error) {
	if !a.MeansFile(value) {
		return value, nil
	}
	source := display.Shorten(value, 60)
	if value == "-" {
		source = "standard input"
	}
	text, err := a.ReadFile(a.ExpandHome(value))
	if isPrivateKey(string(text)) {
		return "", PrivateKeyRefusal(source)
	}
	if err == nil {
		text, err = textfile.Decode(text)
	}
	switch {
	case IsCancelled(err):
		return "", err
	case err != nil:
		return "", failure.Usage("unreadable", "cannot read the file for --%s: %v", flag, err)
	case IsBlank(string(text)):
		return "", failure.Usage("invalid_flag", "--%s: %s is empty, so nothing was done", flag, source)
	}
	return string(text), nil
}

// RefusePrivateKeys rejects a private key anywhere on the command line of a registered kind. It runs before the
// flags are parsed, because errors quote the arguments.
func (a *App) RefusePrivateKeys(root *cobra.Command) error {
	if !slices.ContainsFunc(a.Args, isPrivateKey) {
		return nil
	}
	cmd, _, _ := root.Find(a.Args) // The root accepts any arguments.
	noun, _, _ := strings.Cut(strings.TrimPrefix(cmd.CommandPath(), "hcpctl "), " ")
	if _, isKind := a.Kind(noun); isKind {
		return PrivateKeyRefusal("an argument").WithTry("hcpctl " + noun + " --help")
	}
	return nil
}

func isPrivateKey(text string) bool {
	_, err := sshkey.Parse([]byte(text))
	return errors.Is(err, sshkey.ErrPrivate)
}

func PrivateKeyRefusal(source string) *failure.Error {
	return failure.Usage("private_key",
		"%s is a private key; it was not sent. Use the public key, which usually has the same file name with .pub", source)
}
