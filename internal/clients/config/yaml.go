package config

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// quotedOrComment matches quoted strings too, so that a # inside one is not taken for a comment.
var quotedOrComment = regexp.MustCompile(`\B"(?:[^"\\]|\\.)*"|\B'[^']*'|(?:^|[ \t]+)(#.*)`)

// configEditor changes only the lines of the configuration file that have to change. The YAML libraries move or
// drop comments when they print a document, so the parser is used for positions only.
type configEditor struct {
	lines  []string         // The file, indexed by line number. Each edit keeps the numbers valid.
	drop   map[int]bool     // The lines to leave out.
	insert map[int][]string // New lines, by the number of the line that they follow.
	wanted []string         // The new configuration in hcpctl's own layout, indexed by line number.
}

// EditText applies the difference between two configurations to the text of the first. It reports false if
// the result would not read back as after.
func EditText(text []byte, before, after *File) ([]byte, bool) {
	if strings.ContainsAny(string(text), "\u0085\u2028\u2029") {
		return nil, false // The parser counts these as line breaks, so its line numbers would be wrong.
	}
	var doc, from, to yaml.Node
	fromText, fromErr := before.Text()
	toText, toErr := after.Text()
	if cmp.Or(fromErr, toErr, yaml.Unmarshal(text, &doc), yaml.Unmarshal(fromText, &from), yaml.Unmarshal(toText, &to)) != nil {
		return nil, false
	}
	e := configEditor{lines: numberedLines(text), drop: map[int]bool{}, insert: map[int][]string{}, wanted: numberedLines(toText)}
	switch {
	case len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode:
		e.insert[len(e.lines)-1] = e.wanted[1:]
	case len(doc.Content[0].Content) == 0: // The file is "{}".
		e.cutLine(doc.Content[0].Line, doc.Content[0].Column)
		e.insert[doc.Content[0].Line] = e.wanted[1:]
	case doc.Content[0].Style == yaml.FlowStyle:
		return nil, false
	default:
		e.editMapping(doc.Content[0], from.Content[0], to.Content[0])
	}
	var out []string
	for n, line := range e.lines {
		if n > 0 && !e.drop[n] {
			out = append(out, line)
		}
		out = append(out, e.insert[n]...)
	}
	newline := "\n"
	if strings.Contains(string(text), "\r\n") {
		newline = "\r\n"
	}
	edited := []byte(strings.Join(append(out, ""), newline))
	got, err := Parse(edited)
	return edited, err == nil && got.Equal(after)
}

// editMapping changes the keys of a block mapping whose values differ between from and to.
func (e *configEditor) editMapping(node, from, to *yaml.Node) {
	end := 0 // New keys follow this line. Above the contexts, they are easier to find.
	for pair := range slices.Chunk(node.Content, 2) {
		key, value := pair[0], pair[1]
		old, wanted := valueOf(from, key.Value), valueOf(to, key.Value)
		switch {
		case key.Value == "contexts":
			e.editContexts(key, value, old, wanted)
			end = cmp.Or(end, key.Line-1)
			continue
		case wanted == nil && old != nil:
			e.cutLine(key.Line, key.Column)
		case wanted != nil && (old == nil || old.Value != wanted.Value):
			e.replaceLine(key.Line, key.Column, key.Value+": "+e.wantedText(wanted))
		}
		end = lastLine(value)
	}
	for pair := range slices.Chunk(to.Content, 2) {
		key, value := pair[0], pair[1]
		if old := valueOf(from, key.Value); valueOf(node, key.Value) == nil && (old == nil || old.Value != value.Value) {
			e.insertWanted(end, node.Content[0].Column-key.Column, key.Line, lastLine(value))
		}
	}
}

// editContexts turns a list that holds the contexts from into the contexts to. Either may be nil.
func (e *configEditor) editContexts(key, list, from, to *yaml.Node) {
	old, wanted := cmp.Or(from, &yaml.Node{}).Content, cmp.Or(to, &yaml.Node{}).Content
	if len(list.Content) != len(old) || len(old) > 0 && list.Style == yaml.FlowStyle {
		return // The check of the result fails if the list had to change.
	}
	end, indent := key.Line, list.Column-1
	if len(old) == 0 {
		e.replaceLine(key.Line, key.Column, "contexts:")
		indent = key.Column - 1
	}
	add := func(n int) {
		for _, item := range wanted[:n] {
			e.insertWanted(end, indent, item.Line, lastLine(item))
		}
		wanted = wanted[n:]
	}
	inPlace := len(old) == len(wanted) // A renamed context keeps its position.
	for i, item := range list.Content {
		at := slices.IndexFunc(wanted, func(x *yaml.Node) bool { return inPlace || valueOf(x, "name").Value == valueOf(old[i], "name").Value })
		if at < 0 {
			e.removeContext(item, indent)
			continue
		}
		add(at)
		if item.Style == yaml.FlowStyle {
			e.editFlowMapping(item, old[i], wanted[0])
		} else if len(item.Content) > 0 {
			e.editMapping(item, old[i], wanted[0])
		}
		wanted = wanted[1:]
		for end = lastLine(item); end+1 < len(e.lines) && e.commentIndent(end+1) > indent; {
			end++
		}
	}
	add(len(wanted))
}

// removeContext removes a context with the comments inside it and directly above it.
func (e *configEditor) removeContext(item *yaml.Node, indent int) {
	first, last := item.Line, lastLine(item)
	for first > 1 && !strings.HasPrefix(strings.TrimSpace(e.lines[first]), "-") {
		first--
	}
	for first > 1 && e.commentIndent(first-1) == indent {
		first--
	}
	if last+1 < len(e.lines) && e.lines[first-1] == "" && e.lines[last+1] == "" {
		last++
	}
	for n := first; n <= last; n++ {
		e.drop[n] = true
	}
}

// editFlowMapping rewrites a context of the form {name: a, server: b} if it has changed.
func (e *configEditor) editFlowMapping(node, from, to *yaml.Node) {
	if slices.EqualFunc(from.Content, to.Content, func(a, b *yaml.Node) bool { return a.Value == b.Value }) {
		return
	}
	var keys, pairs []string
	for pair := range slices.Chunk(slices.Concat(node.Content, to.Content), 2) {
		if key, value := pair[0].Value, valueOf(to, pair[0].Value); value != nil && !slices.Contains(keys, key) {
			text := e.wantedText(value)
			if strings.ContainsAny(text, ",:") {
				text = strconv.Quote(value.Value)
			}
			keys, pairs = append(keys, key), append(pairs, key+": "+text)
		}
	}
	e.replaceLine(node.Line, node.Column, "{"+strings.Join(pairs, ", ")+"}")
}

// replaceLine replaces a line from a column up to its comment.
func (e *configEditor) replaceLine(n, column int, text string) {
	prefix, comment := e.splitLine(n, column)
	e.lines[n] = prefix + text + comment
}

// cutLine removes a line from a column up to its comment, and the whole line if nothing else is left.
func (e *configEditor) cutLine(n, column int) {
	prefix, comment := e.splitLine(n, column)
	e.lines[n] = strings.TrimRight(prefix+strings.TrimSpace(comment), " ")
	e.drop[n] = e.lines[n] == ""
}

func (e *configEditor) splitLine(n, column int) (prefix, comment string) {
	line := []rune(e.lines[n])
	return string(line[:min(column-1, len(line))]), commentOf(e.lines[n])
}

func (e *configEditor) insertWanted(after, indent, first, last int) {
	for _, line := range e.wanted[first : last+1] {
		e.insert[after] = append(e.insert[after], strings.Repeat(" ", max(indent, 0))+line)
	}
}

func (e *configEditor) wantedText(value *yaml.Node) string {
	return e.wanted[value.Line][value.Column-1:]
}

// commentIndent returns the indentation of a line that holds only a comment, and -1 for any other line.
func (e *configEditor) commentIndent(n int) int {
	if !strings.HasPrefix(strings.TrimSpace(e.lines[n]), "#") {
		return -1
	}
	return strings.Index(e.lines[n], "#")
}

// numberedLines returns the lines of a text without their endings, starting at index 1.
func numberedLines(text []byte) []string {
	lines := []string{""}
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))) {
		lines = append(lines, strings.TrimSuffix(line, "\n"))
	}
	return lines
}

func lastLine(node *yaml.Node) int {
	for len(node.Content) > 0 {
		node = node.Content[len(node.Content)-1]
	}
	return node.Line
}

func valueOf(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}

// commentOf returns the comment of a line with the white space before it.
func commentOf(line string) string {
	for _, match := range quotedOrComment.FindAllStringSubmatch(line, -1) {
		if match[1] != "" {
			return match[0]
		}
	}
	return ""
}

// CommentsOf returns the comments of a YAML text, one per line.
func CommentsOf(text []byte) (comments []byte) {
	for _, line := range numberedLines(text) {
		if comment := commentOf(line); comment != "" {
			comments = append(comments, strings.TrimSpace(comment)+"\n"...)
		}
	}
	return comments
}
