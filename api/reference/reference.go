// Package reference writes the API's reference as one page of HTML, from the OpenAPI
// document. The page loads nothing and runs no script: the browser's own search finds
// what is folded up. It may not know the API but by that document. Start reading at New,
// then page.html.
package reference

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"html/template"
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS string

// Page is the reference with the headers that it needs.
type Page struct {
	HTML   []byte
	ETag   string
	Policy string // Content-Security-Policy
}

// New writes the page of an OpenAPI 3.1 document.
func New(openAPI []byte) (*Page, error) {
	var doc document
	if err := json.Unmarshal(openAPI, &doc); err != nil {
		return nil, err
	}
	page, err := template.New("page").Parse(pageHTML)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := page.Execute(&b, struct {
		Title, Description string
		CSS                template.CSS
		Chapters           []Chapter
		Shapes             []Shape
	}{doc.Info.Title, doc.Info.Description, template.CSS(pageCSS), doc.chapters(), doc.shapes()}); err != nil {
		return nil, err
	}
	return &Page{HTML: b.Bytes(), ETag: `"` + digest(b.Bytes())[:16] + `"`,
		Policy: "default-src 'none'; style-src 'sha256-" + digest([]byte(pageCSS)) + "'; " +
			"base-uri 'none'; form-action 'self'; frame-ancestors 'none'"}, nil
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return base64.StdEncoding.EncodeToString(sum[:])
}
