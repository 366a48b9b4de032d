package filter

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

const (
	maxDepth = 10 // parentheses and NOT inside of each other
	maxTests = 40
)

// Parse reads an expression over the fields; an empty one is nil. An error is *Error.
func Parse(text string, fields []Field) (Expr, error) {
	p := &parser{text: text, fields: fields}
	if p.space(); p.rest() == "" {
		return nil, nil
	}
	e, err := p.expression()
	if err == nil && p.rest() != "" {
		err = p.wrong("AND or OR is missing here")
	}
	if err != nil {
		return nil, err
	}
	return e, nil
}

// parser reads from left to right; at is the next byte, and never inside of a space.
type parser struct {
	text   string
	at     int
	fields []Field
	depth  int
	tests  int
	// isNegated is true inside an odd number of NOTs.
	isNegated bool
}

func (p *parser) rest() string { return p.text[p.at:] }

func (p *parser) wrong(text string) error { return p.wrongAt(p.at, text) }

func (p *parser) wrongAt(at int, text string) error {
	return &Error{At: utf8.RuneCountInString(p.text[:at]) + 1, Text: text}
}

func (p *parser) space() {
	p.at = len(p.text) - len(strings.TrimLeftFunc(p.rest(), unicode.IsSpace))
}

// take goes on behind one of the signs or words, and says which.
func (p *parser) take(signs ...string) string {
	for _, s := range signs {
		rest, found := strings.CutPrefix(p.rest(), s)
		if !found || unicode.IsLetter(rune(s[0])) && !endsWord(rest) {
			continue
		}
		p.at += len(s)
		p.space()
		return s
	}
	return ""
}

func endsWord(rest string) bool {
	r, _ := utf8.DecodeRuneInString(rest)
	return rest == "" || r == '(' || r == ')' || unicode.IsSpace(r)
}

// expression is terms joined by AND, or by OR. Mixing both needs parentheses: people
// and standards disagree about which binds first.
func (p *parser) expression() (Expr, error) {
	first, err := p.term()
	if err != nil {
		return nil, err
	}
	list, joint := []Expr{first}, ""
	for {
		at := p.at
		word := p.take("AND", "OR")
		if word == "" {
			break
		}
		if joint != "" && word != joint {
			return nil, p.wrongAt(at, "AND and OR side by side need parentheses")
		}
		joint = word
		next, err := p.term()
		if err != nil {
			return nil, err
		}
		list = append(list, next)
	}
	switch joint {
	case "AND":
		return And(list), nil
	case "OR":
		return Or(list), nil
	}
	return first, nil
}

func (p *parser) term() (Expr, error) {
	start := p.at
	sign := p.take("NOT", "(")
	if sign == "" {
		return p.test()
	}
	if p.depth++; p.depth > maxDepth {
		return nil, p.wrongAt(start, "parentheses and NOT are nested deeper than "+strconv.Itoa(maxDepth))
	}
	defer func() { p.depth-- }()
	if sign == "NOT" {
		p.isNegated = !p.isNegated
		e, err := p.term()
		p.isNegated = !p.isNegated
		return Not{e}, err
	}
	e, err := p.expression()
	if err == nil && p.take(")") == "" {
		err = p.wrong("a closing parenthesis is missing")
	}
	return e, err
}

func (p *parser) test() (Expr, error) {
	if p.tests++; p.tests > maxTests {
		return nil, p.wrong("the filter has more than " + strconv.Itoa(maxTests) + " comparisons")
	}
	word := p.rest()
	if end := strings.IndexFunc(word, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`=!<>:()"`, r) }); end >= 0 {
		word = word[:end]
	}
	name, key, hasKey := strings.Cut(word, ".")
	if strings.ContainsFunc(name, isQuote) || strings.HasPrefix(p.rest(), `"`) {
		return nil, p.wrong("a field name cannot be quoted; put quotes around values only, not around the whole filter")
	}
	i := slices.IndexFunc(p.fields, func(f Field) bool { return f.Name == name })
	if i < 0 {
		return nil, p.unknown(name)
	}
	f := p.fields[i]
	if f.Kind == Map && hasKey && strings.HasPrefix(p.rest()[len(word):], `"`) {
		return nil, p.wrong(checkKey(`"`, false))
	}
	if hasKey && (f.Kind != Map || key == "") {
		return nil, p.wrong("the field has no such key: " + name)
	}
	start := p.at
	p.at += len(word)
	p.space()
	at, operators := p.at, f.operators(hasKey)
	op := p.take("!=", "<=", ">=", "=", "<", ">", ":")
	switch {
	case slices.Contains(operators, op):
	case f.Kind == Map:
		return nil, p.wrongAt(at, "write "+name+".KEY = VALUE, or "+name+":KEY")
	default:
		return nil, p.wrongAt(at, name+" supports the operators "+strings.Join(operators, " "))
	}
	at = p.at
	isNegated := p.isNegated != (op == "!=")
	if why := checkKey(key, isNegated); why != "" {
		return nil, p.wrongAt(start, why)
	}
	value, err := p.value(isNegated)
	if err != nil {
		return nil, err
	}
	t := Test{Field: name, Kind: f.Kind, Key: key, Op: Op(op)}
	if why := t.set(f, value); why != "" {
		return nil, p.wrongAt(at, why)
	}
	if why := checkKey(t.Key, isNegated); why != "" {
		return nil, p.wrongAt(at, why)
	}
	if op == "!=" {
		t.Op = Is
		return Not{t}, nil
	}
	return t, nil
}

func (p *parser) unknown(name string) error {
	if name == "" {
		return p.wrong("a comparison is missing, such as " + p.fields[0].Name + " = VALUE")
	}
	names := make([]string, len(p.fields))
	for i, f := range p.fields {
		names[i] = f.Name
	}
	if near := spelling.Suggest(name, names); near != "" {
		return p.wrong("unknown field; did you mean " + near + "?")
	}
	return p.wrong("unknown field; valid fields are " + strings.Join(names, ", "))
}

// value is a text in single or double quotes, or all up to the next space or parenthesis.
func (p *parser) value(isNegated bool) (string, error) {
	start, rest := p.at, p.rest()
	if rest == "" || rest[0] != '"' && rest[0] != '\'' {
		end := strings.IndexFunc(rest, func(r rune) bool { return unicode.IsSpace(r) || r == '(' || r == ')' })
		if end < 0 {
			end = len(rest)
		}
		if strings.HasPrefix(rest, "(") {
			return "", p.wrong("a value is missing; " + listsUnsupported)
		}
		if end == 0 || slices.Contains([]string{"AND", "OR", "NOT"}, rest[:end]) {
			return "", p.wrong("a value is missing")
		}
		if why := checkUnquoted(rest[:end], isNegated); why != "" {
			return "", p.wrong(why)
		}
		p.at += end
		p.space()
		return rest[:end], nil
	}
	var b strings.Builder
	escaped := false
	for i, r := range rest[1:] {
		switch {
		case !escaped && r == '\\':
			escaped = true
			continue
		case !escaped && r == rune(rest[0]):
			p.at += i + 2
			if strings.HasPrefix(strings.TrimSpace(p.rest()), ",") {
				return "", p.wrong(listsUnsupported)
			}
			if !endsWord(p.rest()) {
				return "", p.wrong(`a space is missing after the quote; write \" or \' for a quote inside a value`)
			}
			p.space()
			return b.String(), nil
		}
		escaped = false
		b.WriteRune(r)
	}
	return "", p.wrongAt(start, "the quote is not closed; add a closing "+rest[:1])
}

func (f Field) operators(hasKey bool) []string {
	switch f.Kind {
	case Text:
		return []string{"=", "!=", ":"}
	case Map:
		if !hasKey {
			return []string{":"}
		}
	case Number:
		return []string{"=", "!=", "<", "<=", ">", ">="}
	case Time:
		return []string{"<", "<=", ">", ">="}
	}
	return []string{"=", "!="}
}

// set reads the value as the field's kind, and says why it is none.
func (t *Test) set(f Field, value string) (why string) {
	switch f.Kind {
	case Number:
		var err error
		if t.Number, err = scalar.Quantity(f.Name, value); err != nil {
			return err.Error()
		}
		return ""
	case Time:
		at, err := scalar.Time(value)
		if err != nil {
			return err.Error()
		}
		t.Number = at.UnixMicro()
		return ""
	case Word:
		if !slices.Contains(f.Words, value) {
			if near := spelling.Suggest(value, f.Words); near != "" {
				return "unknown value for " + f.Name + "; did you mean " + near + "?"
			}
			return "the value must be one of " + strings.Join(f.Words, ", ")
		}
	}
	switch {
	case strings.ContainsFunc(value, unicode.IsControl):
		return "the value has a control character"
	case value == "" && (t.Op == Has || f.Kind == Name):
		return "the value is empty"
	}
	if f.Kind == Map && t.Key == "" {
		t.Key = value
	} else {
		t.Text = value
	}
	return ""
}
