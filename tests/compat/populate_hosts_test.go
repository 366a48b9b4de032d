package compat

// populateHosts stores GPUs, VMs that are copies of another, and a host that was drained and stays cordoned.
func (s *site) populateHosts() {
	const vms = project + "/vms"
	s.call("POST /v1/ops/gpu-pools", `{"name": "l40s"}`)
	s.call("POST /v1/ops/gpu-pools/l40s/add", `{"cluster": "lab", "host": "host-1", "devices": ["0000:3b:00.0", "0000:af:00.0"]}`)
	s.call("POST /v1/ops/flavors", `{"name": "gpu", "vcpus": 1, "memory_mib": 256, "disk_gib": 1, "gpus": 1, "gpu_pool": "l40s"}`)
	s.runJob("POST "+vms, `{"name": "trainer", "image": "tiny", "flavor": "gpu"}`)

	s.runJob("POST "+vms, `{"name": "golden", "image": "tiny", "flavor": "small", "power": "stopped"}`)
	s.runJob("POST "+vms+"/golden/clone", `{"name": "clone"}`)
	s.runJob("POST "+vms+"/golden/capture", `{"name": "captured"}`)
	s.runJob("POST "+vms+"/clone/nics", `{"network": "back"}`)

	s.migrate("clone", "host-4")
	drain := s.call("POST "+cluster+"/hosts/host-4/drain", `{}`)
	s.await("/v1/ops/jobs/"+text(drain, "job.id"), "state", "succeeded")
}

func (s *site) migrate(vm, host string) {
	id := text(s.call("GET "+project+"/vms/"+vm, ""), "id")
	migration := s.call("POST /v1/ops/vms/"+id+"/migrate", `{"to_host": "`+host+`"}`)
	s.await("/v1/ops/jobs/"+text(migration, "job.id"), "state", "succeeded")
}
