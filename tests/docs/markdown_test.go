package docs

import (
	"bytes"
	"regexp"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"

	"github.com/lotuscloud/hcp/internal/manual"
)

// page holds the links of a Markdown file and the anchors that it defines.
type page struct {
	links   []link
	anchors manual.Anchors
}

type link struct {
	target string
	line   int
}

// htmlAttribute finds links and anchors in inline HTML, which goldmark does not parse.
var htmlAttribute = regexp.MustCompile(`\s(href|src|id|name)="([^"]*)"`)

func parsePage(source []byte) page {
	p := page{anchors: manual.Anchors{}}
	root := goldmark.New(goldmark.WithExtensions(extension.GFM)).Parser().Parse(text.NewReader(source))
	_ = ast.Walk(root, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := node.(type) {
		case *ast.Heading:
			p.anchors.Add(manual.PlainText(n, source))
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

func (p *page) addHTML(source []byte, line int) {
	for _, match := range htmlAttribute.FindAllStringSubmatch(string(source), -1) {
		if match[1] == "id" || match[1] == "name" {
			p.anchors[match[2]] = true
		} else {
			p.links = append(p.links, link{match[2], line})
		}
	}
}

func lineAt(source []byte, offset int) int {
	return 1 + bytes.Count(source[:max(offset, 0)], []byte("\n"))
}
