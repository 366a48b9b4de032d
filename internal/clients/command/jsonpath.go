package command

import (
	"fmt"
	"regexp"
	"strings"
)

// A jsonpath template, as kubectl takes it, is text with {paths} in it:
//
//	{range .items[*]}{.name}{"\t"}{.state}{"\n"}{end}
//
// It is written as one jq program that gives one string, so that there is one
// language to run.
func jsonPathProgram(template string) (string, error) {
	var open [][]string // of each range that is not closed: its path, then the parts of its body
	parts := []string{}
	for template != "" {
		before, rest, found := strings.Cut(template, "{")
		if before != "" {
			parts = append(parts, jqString(before))
		}
		if !found {
			break
		}
		inner, after, err := cutBrace(rest)
		if err != nil {
			return "", err
		}
		template, inner = after, strings.TrimSpace(inner)
		switch path, isRange := strings.CutPrefix(inner, "range "); {
		case isRange:
			q, err := jqPath(strings.TrimSpace(path))
			if err != nil {
				return "", err
			}
			open, parts = append(open, append(parts, q)), []string{}
		case inner == "end":
			if len(open) == 0 {
				return "", fmt.Errorf("{end} without {range}")
			}
			outer := open[len(open)-1]
			open = open[:len(open)-1]
			last := len(outer) - 1
			parts = append(outer[:last:last], "([("+outer[last]+")|"+joinParts(parts)+`]|join(""))`)
		case strings.HasPrefix(inner, `"`) || strings.HasPrefix(inner, "'"):
			parts = append(parts, `"`+strings.Trim(inner, `"'`)+`"`)
		default:
			q, err := jqPath(inner)
			if err != nil {
				return "", err
			}
			parts = append(parts, "("+jqText(q, " ")+")")
		}
	}
	if len(open) > 0 {
		return "", fmt.Errorf("{range} without {end}")
	}
	return joinParts(parts), nil
}

func joinParts(parts []string) string {
	if len(parts) == 0 {
		return `""`
	}
	return "(" + strings.Join(parts, "+") + ")"
}

// jqText makes one string of all that a path finds.
func jqText(path, separator string) string {
	return "[" + path + `|values|if type=="string" then . else tojson end]|join(` + jqString(separator) + ")"
}

func jqString(s string) string {
	b, err := EncodeJSON(s, "")
	if err != nil {
		return `""`
	}
	return strings.TrimSpace(string(b))
}

// cutBrace finds the } that ends an expression; one in quotes is text.
func cutBrace(s string) (inner, after string, err error) {
	var quote rune
	for i, r := range s {
		switch {
		case quote != 0:
			if r == quote {
				quote = 0
			}
		case r == '"' || r == '\'':
			quote = r
		case r == '}':
			return s[:i], s[i+1:], nil
		}
	}
	return "", "", fmt.Errorf("missing closing }")
}

// The pieces of a path, each with what it is in jq.
var (
	pathName   = regexp.MustCompile(`^\.?((?:\\.|[^.\[\]{}\s\\])+)`)
	pathFilter = regexp.MustCompile(`^\[\?\((.+?)\)\]`)
	pathIndex  = regexp.MustCompile(`^\[(-?\d*(?::-?\d*)?)\]`)
	pathKey    = regexp.MustCompile(`^\[['"]([^'"]+)['"]\]`)
	pathEach   = regexp.MustCompile(`^(?:\[\*\]|\.\*)`)
	pathDeep   = regexp.MustCompile(`^\.\.([\w-]+)`)
)

// jqPath writes a path such as .items[?(@.state=="running")].name in jq.
func jqPath(path string) (string, error) {
	rest := strings.TrimLeft(strings.TrimSpace(path), "$@")
	q := "."
	for rest != "" && rest != "." {
		var m []string
		switch {
		case match(pathDeep, rest, &m):
			q += "|..|objects|." + jqString(m[1]) + "|values"
		case match(pathEach, rest, &m):
			q += "|.[]?"
		case match(pathFilter, rest, &m):
			q += "|.[]?|select(" + jqCondition(m[1]) + ")"
		case match(pathKey, rest, &m):
			q += "|." + jqString(m[1]) + "?"
		case match(pathIndex, rest, &m) && m[1] != "":
			q += "|.[" + m[1] + "]?"
		case match(pathName, rest, &m):
			q += "|." + jqString(strings.ReplaceAll(m[1], `\`, "")) + "?"
		default:
			return "", fmt.Errorf("invalid path %q: expected a path such as .items[*].name", path)
		}
		rest = rest[len(m[0]):]
	}
	return q, nil
}

func match(re *regexp.Regexp, s string, m *[]string) bool {
	*m = re.FindStringSubmatch(s)
	return *m != nil
}

// jqCondition writes @.state=='running' && @.name in jq.
func jqCondition(c string) string {
	return strings.NewReplacer("@.", ".", "@", ".", "'", `"`, "&&", " and ", "||", " or ").Replace(c)
}
