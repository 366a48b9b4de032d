package kubeapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestAListIsCompleteOrAnError(t *testing.T) {
	for lastPage, want := range map[string][]int{
		`{"metadata":{},"items":[3]}`:  {1, 2, 3},
		`{"metadata":{},"items":null}`: {1, 2},
		`{"metadata":{},"items":[3`:    nil,
		`{"metadata":{}`:               nil,
		``:                             nil,
	} {
		pages := map[string]string{"": `{"kind":"List","metadata":{"continue":"a+b"},"items":[1,2]}`, "a+b": lastPage}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, pages[r.FormValue("continue")])
		}))
		got, err := List[int](t.Context(), New(server.URL, nil, nil), "/numbers?labelSelector=a")
		server.Close()
		if !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("with the last page %s: got %v, %v, want %v", lastPage, got, err, want)
		}
	}
}

func TestARedirectIsAnError(t *testing.T) {
	server := httptest.NewServer(http.RedirectHandler("/elsewhere", http.StatusFound))
	defer server.Close()
	if err := New(server.URL, nil, nil).Get(t.Context(), "/", nil); Code(err) != http.StatusFound {
		t.Errorf("got %v, want the status 302", err)
	}
}
