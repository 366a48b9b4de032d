// Package manual renders the Markdown pages of the manual for browsers, and searches them. A page keeps the path that it
// has in the repository, so the links between pages and the paths in error hints need no translation. No page runs a
// script. Start reading at New.
package manual

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io/fs"
	"mime"
	"path"
	"strings"
)

//go:embed layout.html
var layoutHTML string

//go:embed layout.css
var layoutCSS string

const (
	indexPage = "README.md"
	htmlType  = "text/html; charset=utf-8"
)

// Manual is safe for concurrent use.
type Manual struct {
	files  fs.FS
	layout *template.Template
	pages  map[string]*page
	index  *index
}

// Response is a body with the headers that it needs.
type Response struct {
	Content    []byte
	Type, ETag string
	Policy     string // Content-Security-Policy
	IsAbsent   bool
}

// New reads every page in files.
func New(files fs.FS) (*Manual, error) {
	layout, err := template.New("layout").Parse(layoutHTML)
	if err != nil {
		return nil, err
	}
	m := &Manual{files: files, layout: layout, pages: map[string]*page{}, index: newIndex()}
	return m, fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		p, sections, err := readPage(files, name)
		if err != nil {
			return fmt.Errorf("render %s: %w", name, err)
		}
		m.pages[name] = p
		m.index.add(sections)
		return nil
	})
}

// view is what the layout shows. Root leads from the page to the manual's folder.
type view struct {
	*page
	Root, Query string
	CSS         template.CSS
	IsSearch    bool
	Results     []result
}

// Get returns a page or another file. The empty name is the index. In place of a file that is absent, as after a
// page has moved, it returns a search for the words of its name.
func (m *Manual) Get(name string) (Response, error) {
	if name == "" {
		name = indexPage
	}
	root := "./" + strings.Repeat("../", strings.Count(name, "/"))
	if p := m.pages[name]; p != nil {
		return m.render(view{page: p, Root: root})
	}
	if content, err := fs.ReadFile(m.files, name); err == nil {
		return respond(mime.TypeByExtension(path.Ext(name)), content), nil
	}
	r, err := m.search("There is no such page", root, strings.ReplaceAll(strings.TrimSuffix(path.Base(name), ".md"), "-", " "))
	r.IsAbsent = true
	return r, err
}

// Search returns a page with the sections that match best. It reads only the first 500 characters of the query.
func (m *Manual) Search(query string) (Response, error) { return m.search("Search", "./", query) }

func (m *Manual) search(title, root, query string) (Response, error) {
	query = fmt.Sprintf("%.500s", strings.ToValidUTF8(query, " "))
	return m.render(view{page: &page{Title: title}, Root: root, Query: query, IsSearch: true, Results: m.index.search(query)})
}

func (m *Manual) render(v view) (Response, error) {
	v.CSS = template.CSS(layoutCSS)
	var html bytes.Buffer
	if err := m.layout.Execute(&html, v); err != nil {
		return Response{}, err
	}
	return respond(htmlType, html.Bytes()), nil
}

func respond(contentType string, content []byte) Response {
	return Response{
		Content: content,
		Type:    contentType,
		ETag:    `"` + digest(content)[:16] + `"`,
		Policy: "default-src 'none'; style-src 'sha256-" + digest([]byte(layoutCSS)) + "'; img-src 'self'; " +
			"base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
	}
}

func digest(content []byte) string {
	sum := sha256.Sum256(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}
