package docs

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

// page holds the links of a Markdown file and the anchors that it defines.
type page struct {
	links   []link
	anchors map[string]bool
}

type link struct {
	target string
	line   int
}

// htmlAttribute finds links and anchors in inline HTML, which goldmark does not parse.
var htmlAttribute = regexp.MustCompile(`\s(href|src|id|name)="([^"]*)"`)

func parsePage(source []byte) page {
	p := page{anchors: map[string]bool{}}
	root := goldmark.New(goldmark.WithExtensions(extension.GFM)).Parser().Parse(text.NewReader(source))
	_ = ast.Walk(root, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := node.(type) {
		case *ast.Heading:
			p.addHeading(plainText(n, source))
		case *ast.Link:
			p.links = append(p.links, link{string(n.Destination), lineAt(source, n.Pos())})
		case *ast.Image:
			p.links = append(p.links, link{string(n.Destination), lineAt(source, n.Pos())})
		case *ast.RawHTML:
			p.addHTML(n.Segments.Value(source), lineAt(source, n.Pos()))
		case *ast.HTMLBlock:
			p.addHTML(n.Lines().Value(source), lineAt(source, n.Pos()))
		}
		return ast.WalkContinue, nil
	})
	return p
}

// addHeading numbers repeated headings as GitHub does: usage, usage-1, usage-2.
func (p *page) addHeading(title string) {
	anchor := slug(title)
	for n := 1; p.anchors[anchor]; n++ {
		anchor = fmt.Sprintf("%s-%d", slug(title), n)
	}
	p.anchors[anchor] = true
}

func (p *page) addHTML(source []byte, line int) {
	for _, match := range htmlAttribute.FindAllStringSubmatch(string(source), -1) {
		if match[1] == "id" || match[1] == "name" {
			p.anchors[match[2]] = true
		} else {
			p.links = append(p.links, link{match[2], line})
		}
	}
}

// slug applies GitHub's rules: lower case, a hyphen for each space, and no punctuation except - and _.
func slug(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || unicode.In(r, unicode.Letter, unicode.Mark, unicode.Nd, unicode.Pc):
			return unicode.ToLower(r)
		}
		return -1
	}, title)
}

// plainText returns the text of a node without its markup.
func plainText(node ast.Node, source []byte) string {
	if t, ok := node.(*ast.Text); ok {
		if t.IsRaw() {
			return string(t.Value(source))
		}
		return html.UnescapeString(string(util.UnescapePunctuations(t.Value(source))))
	}
	var b strings.Builder
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		b.WriteString(plainText(child, source))
	}
	return b.String()
}

func lineAt(source []byte, offset int) int {
	return 1 + bytes.Count(source[:max(offset, 0)], []byte("\n"))
}
