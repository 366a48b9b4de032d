package main

import (
	"cmp"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/internal/platform/config"
)

func apiFairness(f config.Fairness) api.Fairness {
	const noReserve = -1 // The API reads 0 as its default.
	return api.Fairness{ReservePercent: cmp.Or(f.ReservePercent, noReserve), Waits: f.Waits, Reads: f.Reads, ReadQueue: f.ReadQueue,
		Searches: f.Searches, SearchQueue: f.SearchQueue, Bulks: f.Bulks, BulkQueue: f.BulkQueue, Consoles: f.Consoles}
}
