package load

// postgresGrowth finds statements whose cost grows with tables that were never analyzed.
func postgresGrowth(b *bench) {
	const batches, n = 10, 1000
	p := startPlane(b, currentBin(b), startDatabase(b, "off"), 1)
	b.say("%-16s %9s %13s %9s", "creates", "hcpd CPU", "database CPU", "together")
	var cpu []float64
	for i := range batches {
		s := p.create(b, n)
		b.say("%5d to %-7d %6.2f ms %10.2f ms %6.2f ms", i*n+1, (i+1)*n, s[nodeCPU], s[databaseCPU], s[totalCPU])
		cpu = append(cpu, s[totalCPU])
	}
	b.aim(aimGrowth, cpu[batches-1]/cpu[0])
}
