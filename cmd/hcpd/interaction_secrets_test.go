package main

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// checkSecrets uses a resource in every way, and then looks for its secrets wherever they do not belong.
func checkSecrets(p *project, v variant) {
	body, key := p.bodyOf(v), rand.Text()
	secrets := map[string]string{} // the name of each, by its value
	var files map[string]string    // They accept any text after their end.
	if v.Name == edge.KindCertificate {
		files = certificateFiles(p)
		secrets[strings.Split(files["private_key"], "\n")[2]] = "private_key"
		delete(body, "domains")
	}
	choose := func(f v1.KindField) string {
		value := rand.Text()
		secrets[value] = f.Name
		return files[f.Name] + value
	}
	for _, f := range v.Fields {
		if f.Secret && !f.ReadOnly && (f.Required || !f.Once) && f.Base64Of == "" {
			body[f.Name] = choose(f)
		}
	}
	if v.Name == containers.KindSource { // A ZIP file accepts any text after its end too.
		archive, err := base64.StdEncoding.DecodeString(body["archive_base64"].(string))
		p.must(err)
		encoded := base64.StdEncoding.EncodeToString(fmt.Append(archive, body["archive"]))
		body["archive_base64"], secrets[encoded] = encoded, "archive_base64"
		delete(body, "archive")
	}
	create := func(method, path string, body kind.Body) reply {
		return p.finish(path, p.sendAs(p.tokenFor(path), key, method, path, body))
	}
	r := p.tryCreate(v.Kind, body, create)
	p.require(r.id != "", "the example is refused: %s", r.created.text)
	places := map[string]string{"a repeated create": create("POST", p.collection(v.Kind), body).text}

	learn := func(from reply, isSecret func(field string) bool) {
		for name, value := range from.resource {
			if text, _ := value.(string); text != "" && isSecret(name) {
				secrets[text] = name
			}
		}
	}
	for _, f := range v.Fields {
		learn(r.created, func(name string) bool { return name == f.Name && f.Secret })
		if f.Secret && !f.ReadOnly {
			places["an update of "+f.Name] = p.do("PATCH", r.path, kind.Body{f.Name: choose(f)}).text
			places["a refused update of "+f.Name] = p.do("PATCH", r.path, kind.Body{f.Name: choose(f), "name": ""}).text
		}
	}
	for _, request := range ownRequests(r) {
		places[request.path] = p.do(request.method, request.path, request.body).text
		p.expect(p.sendAs(p.OtherToken, rand.Text(), request.method, request.path, request.body).refusal != "", "a viewer may %v", request)
	}
	for _, read := range r.kind.Reads {
		for _, f := range read.Fields {
			learn(p.ok("GET", r.path+"/"+read.Name, nil), func(name string) bool { return name == f.Name && f.Secret })
		}
	}
	for _, path := range readsOf(r) { // A route of the service's own has no descriptor.
		learn(p.send("GET", path, nil), func(name string) bool { return strings.Contains(name, "secret") || name == "password" })
		asViewer := p.sendAs(p.OtherToken, rand.Text(), "GET", strings.Replace(path, "/v1/ops", p.path, 1), nil)
		places["a viewer's "+path] = asViewer.text
		p.expect(path != r.path || asViewer.succeeded() == (!v.OpsScope || v.TenantsRead), "a viewer gets %s", asViewer.text)
	}
	p.expect(p.sendAs(p.OtherToken, rand.Text(), "DELETE", r.path, nil).refusal != "", "a viewer may delete it")
	for _, row := range p.stored(p.id) { // A secret that HCP keeps for itself is only in the store.
		if row.ID == r.id {
			revealed, err := v.Reveal(p.t.Context(), p.plane.store, p.plane.sealer, row)
			var status reply
			p.must(cmp.Or(err, json.Unmarshal(revealed.Status, &status.resource)))
			learn(status, func(name string) bool { return slices.Contains(row.Secrets, name) })
		}
	}
	p.expect(len(secrets) > 0 || !v.HasSecrets(), "it has a secret field whose value the suite cannot learn")
	if len(secrets) == 0 {
		return
	}

	maps.Copy(places, p.records(r))
	for _, place := range slices.Sorted(maps.Keys(places)) {
		for value, name := range secrets {
			p.expect(!strings.Contains(places[place], value), "%s is in %s", name, place)
		}
	}
}

var shippedRoutes = sync.OnceValue(api.Routes)

// readsOf returns the paths of a resource and of what can be read below it.
func readsOf(r *item) []string {
	paths := []string{r.path, r.path + "/explain", r.path + "/history"}
	for _, read := range r.kind.Reads {
		paths = append(paths, r.path+"/"+read.Name)
	}
	for _, route := range shippedRoutes() {
		_, below, isBelow := strings.Cut(route.Path, "/"+r.kind.Plural+"/{"+strings.ReplaceAll(r.kind.Name, "-", "_")+"}/")
		if isBelow && route.Method == "GET" && !strings.Contains(below, "{") {
			paths = append(paths, r.path+"/"+below)
		}
	}
	return paths
}

// records deletes a resource, and returns what HCP has recorded about it before and afterwards.
func (p *project) records(r *item) map[string]string {
	places := map[string]string{"the export": p.export(r.kind), "its view": p.ok("GET", r.path, nil).text}
	places["the list"] = p.ok("GET", p.collection(r.kind), nil).text
	p.delete(r)
	places["the events"] = p.ok("GET", "/v1/ops/history?page_size=1000", nil).text
	places["the audit log"] = p.ok("GET", "/v1/ops/audit?page_size=1000", nil).text
	for _, place := range []string{"the events", "the audit log"} {
		p.expect(strings.Contains(places[place], r.id), "it is missing from %s: %s", place, places[place])
	}
	jobs := p.ok("GET", "/v1/ops/jobs?target_kind=all", nil)
	places["the jobs"] = jobs.text
	p.expect(strings.Contains(jobs.text, r.id) == r.kind.HasJobs(), "the list of jobs is %s", jobs.text)
	for _, job := range jobs.resource["items"].([]any) {
		path := "/v1/ops/jobs/" + job.(map[string]any)["id"].(string)
		places["the jobs"] += p.ok("GET", path, nil).text + p.ok("GET", path+"/explain", nil).text
	}
	places["the log or a notification"] = p.emitted.String()
	files, err := filepath.Glob(filepath.Join(p.data, "hcp.db*"))
	p.must(err)
	for _, file := range files {
		content, err := os.ReadFile(file)
		p.must(err)
		places["the database"] += string(content)
	}
	return places
}

func certificateFiles(p *project) map[string]string {
	authority, authorityErr := servicevms.NewAuthority("lab", time.Now())
	pair, err := authority.Issue(&x509.Certificate{DNSNames: []string{"shop.example.com"}, NotAfter: time.Now().AddDate(1, 0, 0)}, time.Now())
	p.require(authorityErr == nil && err == nil, "it has no certificate: %v, %v", authorityErr, err)
	return map[string]string{"certificate": pair.Certificate, "private_key": pair.Key}
}
