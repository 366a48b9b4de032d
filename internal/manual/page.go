package manual

import (
	"bytes"
	"fmt"
	"html"
	"html/template"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

type page struct {
	Title    string
	Contents []heading
	Body     template.HTML
}

type heading struct{ Title, Anchor string }

// section is the text from one heading to the next.
type section struct {
	heading
	Path, PageTitle string
	text            string
}

// readPage leaves out inline HTML, as goldmark does by default.
func readPage(files fs.FS, name string) (*page, []section, error) {
	source, err := fs.ReadFile(files, name)
	if err != nil {
		return nil, nil, err
	}
	// The content security policy allows no style attribute.
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	markdown := goldmark.New(goldmark.WithExtensions(tables))
	root := markdown.Parser().Parse(text.NewReader(source))
	unlinkAbsentFiles(root, files, path.Dir(name))

	p, anchors := &page{}, Anchors{}
	var sections []section
	for block := root.FirstChild(); block != nil; block = block.NextSibling() {
		content := PlainText(block, source)
		h, isHeading := block.(*ast.Heading)
		if !isHeading {
			if len(sections) > 0 {
				sections[len(sections)-1].text += content
			}
			continue
		}
		next := heading{Title: content, Anchor: anchors.Add(content)}
		h.SetAttributeString("id", []byte(next.Anchor))
		if p.Title == "" {
			p.Title = content
		} else if h.Level == 2 {
			p.Contents = append(p.Contents, next)
		}
		sections = append(sections, section{heading: next, Path: name, PageTitle: p.Title})
	}
	var body bytes.Buffer
	err = markdown.Renderer().Render(&body, source, root)
	p.Body = template.HTML(body.String())
	return p, sections, err
}

// unlinkAbsentFiles turns each link to a file that only the source tree has into its text and the file's path.
func unlinkAbsentFiles(node ast.Node, files fs.FS, dir string) {
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		link, isLink := child.(*ast.Link)
		if !isLink {
			unlinkAbsentFiles(child, files, dir)
			continue
		}
		target, err := url.Parse(string(link.Destination))
		if err != nil || target.Scheme != "" || target.Path == "" {
			continue
		}
		if info, err := fs.Stat(files, path.Join(dir, target.Path)); err == nil && !info.IsDir() {
			continue
		}
		for link.HasChildren() {
			node.InsertBefore(node, link, link.FirstChild())
		}
		child = ast.NewString(fmt.Appendf(nil, " (%s in the source tree)", path.Join("docs", dir, target.Path)))
		node.ReplaceChild(node, link, child)
	}
}

// Anchors are those of one page.
type Anchors map[string]bool

// Add returns the anchor that GitHub gives to the page's next heading. Repeated ones are numbered: usage, usage-1, usage-2.
func (taken Anchors) Add(title string) string {
	slug := strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || unicode.In(r, unicode.Letter, unicode.Mark, unicode.Nd, unicode.Pc):
			return unicode.ToLower(r)
		}
		return -1
	}, title)
	anchor := slug
	for n := 1; taken[anchor]; n++ {
		anchor = fmt.Sprintf("%s-%d", slug, n)
	}
	taken[anchor] = true
	return anchor
}

// PlainText returns the text of a node without its markup. Each block but a heading ends with a space.
func PlainText(node ast.Node, source []byte) string {
	switch n := node.(type) {
	case *ast.Text:
		value := string(n.Value(source))
		if !n.IsRaw() {
			value = html.UnescapeString(string(util.UnescapePunctuations([]byte(value))))
		}
		if n.SoftLineBreak() {
			value += " "
		}
		return value
	case *ast.FencedCodeBlock, *ast.CodeBlock:
		return string(n.Lines().Value(source))
	}
	var all strings.Builder
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		all.WriteString(PlainText(child, source))
	}
	if node.Type() == ast.TypeBlock && node.Kind() != ast.KindHeading {
		all.WriteByte(' ')
	}
	return all.String()
}
