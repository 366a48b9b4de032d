package services_test

import "github.com/lotuscloud/hcp/internal/services/databases/contract"

// CV12: a failover lost commits without the owner's consent. That consent must reach members that have no primary.
func acceptALossyFailover(w *databaseWorld) {
	w.script = func(a *playedAgent, _ *contract.Status) {
		if a.config.IsSynchronous {
			a.Report.IsReady, a.Report.IsLeader = false, false
		}
	}
	w.await("the database is down", func() bool { return w.owner().Phase != "available" })
	w.run("", "database update orders", body{"durability": "asynchronous"})
	w.awaitConditions()
}
