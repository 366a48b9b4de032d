package hcp

import "slices"

// NextReportedDrift returns what ReportedDrift becomes after the observation o, which is nil if no inventory
// scan is involved. Only a scan detects power or size drift, because a job that fails leaves the machine's state
// open. Drift ends only on evidence: it lasts while a job runs and while the field cannot be observed.
func (v VM) NextReportedDrift(o *Observed) []Drift {
	switch {
	case v.Lifecycle != LifecycleActive:
		return nil
	case v.Activity != "":
		return v.ReportedDrift
	}
	current := Known{VM: v, Observed: o}.Drift()
	next := slices.DeleteFunc(slices.Clone(v.ReportedDrift), func(d Drift) bool {
		return v.isObservable(d.Field, o) && !slices.ContainsFunc(current, d.SameField)
	})
	for _, d := range current {
		if (o != nil || d.Field == "machine") && !slices.ContainsFunc(next, d.SameField) {
			next = append(next, d)
		}
	}
	return next
}

// HasDriftToReport reports whether a drift begins or ends with the observation o, which may be nil.
func (v VM) HasDriftToReport(o *Observed) bool {
	return !slices.Equal(v.NextReportedDrift(o), v.ReportedDrift)
}

// SameField reports whether both drifts are about the same field.
func (d Drift) SameField(other Drift) bool { return d.Field == other.Field }

func (v VM) isObservable(field string, o *Observed) bool {
	switch {
	case field == "machine":
		return true
	case v.HasCondition("missing"):
		return false
	case field == "power":
		return v.Power != PowerUnknown
	}
	i := slices.Index(shapeFields(), field)
	return o != nil && (i < 0 || Shape{o.VCPUs, o.MemoryMiB, o.DiskGiB, o.Disks}.values()[i] > 0)
}
