package yamlfile

import (
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/lotuscloud/hcp/internal/text/scalar"
)

// Kind is the type of a node.
type Kind int

// The kinds of nodes.
const (
	Null Kind = iota
	Bool
	Number
	String
	List
	Map
)

func (k Kind) String() string {
	return [...]string{"no value", "a boolean", "a number", "a string", "a list", "a map"}[k]
}

// Node is a value of a document. An alias is the node of its anchor, so nodes must not be changed.
type Node struct {
	Kind Kind
	Line int
	// Text is a scalar as it was written: the number 1.10 is "1.10".
	Text   string
	Items  []*Node
	Fields []Field // In the order of the file, followed by the merged ones.
	// IsPlain marks a scalar without quotes, | or >. IsFlow marks a list or map in brackets.
	IsPlain, IsFlow bool

	values, size, depth int // With aliases expanded.
}

// Field is an entry of a map. Its key is the text that was written, also if that looks like a number.
type Field struct {
	Key   string
	Line  int
	Value *Node
}

// Field returns the entry of a map that has the key.
func (n *Node) Field(key string) (Field, bool) {
	for _, f := range n.Fields {
		if f.Key == key {
			return f, true
		}
	}
	return Field{}, false
}

// Decimal returns the value of a Number.
func (n *Node) Decimal() json.Number {
	if i, err := scalar.Int(n.Text); err == nil {
		return json.Number(strconv.FormatInt(i, 10))
	}
	f, _ := strconv.ParseFloat(strings.ReplaceAll(n.Text, "_", ""), 64) // kindOf has validated it.
	return json.Number(strconv.FormatFloat(f, 'f', -1, 64))
}

var (
	integer = regexp.MustCompile(`^[-+]?(\d[\d_]*|0x[[:xdigit:]_]+|0o[0-7_]+|0b[01_]+)$`)
	float   = regexp.MustCompile(`^[-+]?(\d[\d_]*\.[\d_]*|\.\d[\d_]*)([eE][-+]?\d+)?$`)
)

// kindOf types an unquoted scalar. Dates, yes and no, and an exponent without a point (the commit 12e45) are strings.
func kindOf(text string) Kind {
	switch text {
	case "", "~", "null", "Null", "NULL":
		return Null
	case "true", "True", "TRUE", "false", "False", "FALSE":
		return Bool
	}
	if integer.MatchString(text) {
		if _, err := scalar.Int(text); err == nil {
			return Number
		}
	} else if float.MatchString(text) {
		if _, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64); err == nil {
			return Number
		}
	}
	return String
}

const noBreakSpace = "the line has a no-break space, as text copied from a web page does; replace it with a space"

// builder turns the parser's nodes of one document into Nodes.
type builder struct {
	linesBefore int
	masks       masks
	anchored    map[*yaml.Node]*Node
}

func (b *builder) build(from *yaml.Node) (*Node, *Error) {
	n := &Node{Line: b.linesBefore + from.Line, IsFlow: from.Style&yaml.FlowStyle != 0, values: 1, size: valueOverhead}
	if from.Kind == yaml.AliasNode {
		if target := b.anchored[from.Alias]; target != nil {
			return target, nil
		}
		return nil, errorf(Ambiguous, n.Line, "the alias *%s is inside the value that it refers to", from.Value)
	}
	var err *Error
	switch from.Kind {
	case yaml.SequenceNode:
		err = b.fillList(n, from)
	case yaml.MappingNode:
		err = b.fillMap(n, from)
	default:
		err = b.fillScalar(n, from)
	}
	if err == nil && from.Style&yaml.TaggedStyle != 0 {
		err = applyTag(n, from.ShortTag())
	}
	if err != nil {
		return nil, err
	}
	if from.Anchor != "" {
		b.anchored[from] = n
	}
	return n, nil
}

// child builds a node below parent and charges it to the parent's totals.
func (b *builder) child(parent *Node, from *yaml.Node) (*Node, *Error) {
	n, err := b.build(from)
	if err != nil {
		return nil, err
	}
	parent.values, parent.size, parent.depth = parent.values+n.values, parent.size+n.size, max(parent.depth, n.depth+1)
	switch line := b.linesBefore + from.Line; {
	case parent.depth > maxDepth:
		return nil, tooDeep(line)
	case parent.values > maxValues:
		return nil, errorf(OverLimit, line, "the document has more than %d values once its aliases are expanded", maxValues)
	}
	return n, nil
}

func (b *builder) fillScalar(n *Node, from *yaml.Node) *Error {
	n.Kind, n.Text = String, b.masks.reveal(from.Value, from.Style&yaml.DoubleQuotedStyle != 0)
	n.size += len(n.Text)
	if from.Style != 0 {
		return nil
	}
	n.Kind, n.IsPlain = kindOf(n.Text), true
	if scalar.HasTypographicQuotes(n.Text) {
		return errorf(Ambiguous, n.Line, `the value is in typographic quotes, which would become part of it; use straight quotes ("), or put straight quotes around them to keep them`)
	}
	if strings.HasPrefix(n.Text, "\u00a0") || strings.HasPrefix(n.Text, "-\u00a0") {
		return errorf(Ambiguous, n.Line, noBreakSpace)
	}
	return nil
}

func (b *builder) fillList(n *Node, from *yaml.Node) *Error {
	n.Kind = List
	for _, content := range from.Content {
		item, err := b.child(n, content)
		if err != nil {
			return err
		}
		n.Items = append(n.Items, item)
	}
	return nil
}

// fillMap applies a merge key as YAML defines it: the map's own keys win wherever they are, then earlier sources.
func (b *builder) fillMap(n *Node, from *yaml.Node) *Error {
	n.Kind = Map
	splitPairs(from)
	lines := map[string]int{}
	var sources []*Node
	for i := 0; i < len(from.Content); i += 2 {
		key, err := b.child(n, from.Content[i])
		if err != nil {
			return err
		}
		line := b.linesBefore + from.Content[i].Line
		if key.Kind == List || key.Kind == Map {
			return errorf(Invalid, line, "%s is used as a key; put the value in quotes, or render the template if it is a {{ placeholder }}", key.Kind)
		}
		if first, isDuplicate := lines[key.Text]; isDuplicate && key.Text == "<<" {
			return errorf(Ambiguous, line, "the merge key << is already used on line %d; list the maps in one, as in <<: [*a, *b]", first)
		} else if isDuplicate {
			return errorf(Invalid, line, "the key %.60q is already defined on line %d; remove one, or put --- between two documents", key.Text, first)
		}
		lines[key.Text] = line
		value, err := b.child(n, from.Content[i+1])
		switch {
		case err != nil:
			return err
		case from.Content[i].ShortTag() != "!!merge":
			n.Fields = append(n.Fields, Field{Key: key.Text, Line: line, Value: value})
		case value.Kind == List:
			sources = value.Items
		default:
			sources = []*Node{value}
		}
	}
	for _, source := range sources {
		if source.Kind != Map {
			return errorf(Invalid, lines["<<"], "the merge key << needs a map or a list of maps, got %s", source.Kind)
		}
		for _, f := range source.Fields {
			if _, isSet := lines[f.Key]; !isSet {
				lines[f.Key], n.Fields = f.Line, append(n.Fields, f)
			}
		}
	}
	return nil
}

// applyTag validates an explicit tag. A tag of another tool, such as !include or !vault, is refused because its
// argument would otherwise be taken for the value.
func applyTag(n *Node, tag string) *Error {
	want, isKnown := map[string]Kind{
		"!!null": Null, "!!bool": Bool, "!!int": Number, "!!float": Number, "!!str": String, "!!timestamp": String,
		"!!binary": String, "!!merge": String, "!!seq": List, "!!omap": List, "!!map": Map, "!!set": Map,
	}[tag]
	if !isKnown && n.Text == "" && n.Kind != Map && n.Kind != List { // The tag is the whole value, which may be a password.
		return errorf(Invalid, n.Line, "the value starts with !, which YAML reads as a tag; put it in quotes")
	}
	if !isKnown {
		return errorf(Invalid, n.Line, "the tag %.60s is not supported; write the value itself, in quotes if it starts with !", tag)
	}
	if n.Kind == String && want != String {
		n.Kind = kindOf(n.Text)
	}
	if n.Kind != want {
		return errorf(Invalid, n.Line, "the tag %s needs %s, got %s", tag, want, n.Kind)
	}
	if tag == "!!binary" {
		data, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(n.Text), ""))
		if err != nil || !utf8.Valid(data) {
			return errorf(Ambiguous, n.Line, "a !!binary value must be base64 of UTF-8 text")
		}
		n.Text = string(data)
	}
	return nil
}
