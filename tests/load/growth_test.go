package load

// postgresGrowth finds statements whose cost grows with tables that were never analyzed.
func postgresGrowth(b *bench) {
	const total, rounds, n = 10_000, 4, 250
	start := func() *plane { return startPlane(b, currentBin(b), startDatabase(b, "off"), 1) }
	grown := start()
	grown.create(b, total-rounds*n)
	creates := inTurns([2]*plane{start(), grown}, rounds, func(p *plane, _ int) sample { return p.create(b, n) })
	// The median would hide the periodic work, which falls into only some of the batches.
	means := paired{{sample{}}, {sample{}}}
	for side, batches := range creates {
		for _, s := range batches {
			for m, value := range s {
				means[side][0][m] += value / rounds
			}
		}
	}
	b.sayHeading("1,000 of 10,000", "first", "last")
	b.sayRatios("create", means, totalCPU, nodeCPU, databaseCPU)
}
