package sqlite

import "testing"

func TestOnlyParametersInOrderLoseTheirNames(t *testing.T) {
	for query, want := range map[string]string{
		`select $1, 'it''s $2', $2`: `select ?, 'it''s $2', ?`,
		`select $2, $1`:             `select $2, $1`,
		`select $1, $2, $1`:         `select $1, $2, $1`,
		`select $1, $3`:             `select $1, $3`,
	} {
		if got := withoutNames(query); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
