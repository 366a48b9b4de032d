package main

import "github.com/lotuscloud/hcp/internal/compute/vmmetrics"

// openVMMetrics creates the node's recorder and lets the other nodes read it.
func (p *plane) openVMMetrics() (stop func(), err error) {
	interval := p.cfg.VMMetrics.Interval
	if p.cfg.VMMetrics.Disabled {
		interval = 0
	}
	recorder := vmmetrics.NewRecorder(p.clock, interval, p.cfg.CallTimeout, p.cfg.VMMetrics.MaxSamples)
	p.vmMetrics = &vmmetrics.Reader{Store: p.store, Bus: p.bus, Node: p.cfg.Node, Local: recorder, Owner: owners{p.members}.Owner}
	return recorder.Serve(p.bus, p.cfg.Node)
}
