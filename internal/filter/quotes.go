package filter

import (
	"strings"
	"unicode"
)

// isQuote reports whether people use the character to quote text. Only the two ASCII
// quotation marks delimit a value in a filter.
func isQuote(r rune) bool {
	return unicode.Is(unicode.Quotation_Mark, r) || strings.ContainsRune("`´′″ʼ❛❜❝❞｀", r)
}

// HasQuote reports whether the text contains a quotation mark or backtick. An apostrophe
// between two letters or digits, as in o'brien, does not count.
func HasQuote(text string) bool {
	runes := []rune(text)
	isInWord := func(i int) bool {
		return i >= 0 && i < len(runes) && (unicode.IsLetter(runes[i]) || unicode.IsDigit(runes[i])) && !isQuote(runes[i])
	}
	for i, r := range runes {
		isApostrophe := (r == '\'' || r == '’') && isInWord(i-1) && isInWord(i+1)
		if isQuote(r) && !isApostrophe {
			return true
		}
	}
	return false
}

// CheckSelector returns why a key=value label selector is ambiguous, or "" if it is not.
// A selector has no quoting, so quotes around its key or value would be compared literally.
func CheckSelector(key, value string) string {
	first, last := strings.IndexFunc(value, isQuote), strings.LastIndexFunc(value, isQuote)
	isUnbalanced := first > 0 && first == last && strings.TrimRightFunc(value, isQuote) != value
	if strings.ContainsFunc(key, isQuote) || first == 0 || isUnbalanced {
		return `a label selector is key=value without quotes; remove them, or use the filter labels.KEY = "VALUE" if they are part of the value`
	}
	return ""
}

// checkUnquoted returns why a value cannot be written without quotes, or "" if it can.
// A negated comparison is checked more strictly: if the value was meant as a list, a
// pattern or a variable, it equals nothing, and the comparison selects every row.
func checkUnquoted(value string, isNegated bool) string {
	switch {
	case HasQuote(value) && strings.ContainsAny(value[:1], "[{"):
		return listsUnsupported
	case HasQuote(value):
		return `a value with a quote or backtick in it must be enclosed in straight quotes, "like this" or 'like this'; typographic quotes and backticks do not quote a value`
	case !isNegated:
		return ""
	case strings.ContainsAny(value, ",;|&[]{}"):
		return listsUnsupported + ", or quote the value if it is a single one"
	case strings.ContainsAny(value, `*?$\`), strings.HasPrefix(value, "="):
		return `wildcards, variables and the operators == and !== are not supported; use = or != with a whole value, or quote the value to compare it literally`
	case strings.ContainsFunc(value, func(r rune) bool { return unicode.Is(unicode.Cf, r) }):
		return "the value contains an invisible character; type it again, or quote it to compare it literally"
	}
	return ""
}

const listsUnsupported = "lists are not supported; write one comparison for each value and join them with AND or OR"

// checkKey returns why the text is refused as the key of a map, or "" if it is not.
func checkKey(key string, isNegated bool) string {
	isInvalid := func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._/-", r)
	}
	if strings.ContainsFunc(key, isQuote) || isNegated && strings.ContainsFunc(key, isInvalid) {
		return "a key consists of letters, digits and . _ / -; remove quotes and other characters from it"
	}
	return ""
}

// ExcludesBlank returns the tests that exclude an empty or blank value, as owner != ""
// does. An unset shell variable produces such a test, and it is true for almost every row.
func ExcludesBlank(e Expr) []Test { return excludesBlank(e, false) }

func excludesBlank(e Expr, isNegated bool) (tests []Test) {
	var parts []Expr
	switch e := e.(type) {
	case And:
		parts = e
	case Or:
		parts = e
	case Not:
		return excludesBlank(e.Expr, !isNegated)
	case Test:
		hasText := e.Op == Is && (e.Kind == Text || e.Kind == Map)
		if isNegated && hasText && strings.TrimSpace(e.Text) == "" {
			return []Test{e}
		}
	}
	for _, part := range parts {
		tests = append(tests, excludesBlank(part, isNegated)...)
	}
	return tests
}
