package keyvault

import (
	"bytes"
	"regexp"

	"github.com/lotuscloud/hcp/internal/text/textfile"
)

var (
	// jsonStart needs a member's name or a comment after the brace, because a random password may begin with one too.
	jsonStart = regexp.MustCompile(`^\s*\{\s*(["'“][^\n]*["'”]\s*:|\w+\s*:\s|//|/\*)`)
	// envStart needs a value after the equals sign, because base64 ends with that.
	envStart = regexp.MustCompile(`^(\s*#.*\n)*\s*(export )?[A-Z_][A-Z0-9_]*=[^=\s]`)
)

// misreading returns a warning for a value that its readers will not see as its writer probably meant, or "". The bytes are
// stored in any case. The warning has no part of the value.
func misreading(value []byte) string {
	text, err := textfile.ToUTF8(value)
	if err != nil { // It is binary.
		return ""
	}
	parsed, invalid := textfile.JSON(value)
	switch {
	case invalid == nil && bytes.HasPrefix(parsed, []byte("{")):
		return ""
	case invalid != nil && jsonStart.Match(text):
		return "the value looks like a JSON object, but has no fields for secret exec, --field and Vault's clients (" + invalid.Error() +
			"); correct it, and add another version"
	case envStart.Match(text):
		return "the value looks like a .env file, which secret exec passes as one variable; " +
			"for one variable per entry, store a JSON object instead"
	case !bytes.Equal(text, value):
		return "the value has a byte order mark, which its readers get as part of it; " +
			"unless they expect that, save the file as UTF-8 without the mark, and add another version"
	}
	return ""
}
