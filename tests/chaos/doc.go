// Package chaos kills and freezes hcpd at random moments of its work, restarts the
// database under it, and demands that nothing is lost, nothing happens twice and
// nothing is left over. The hypervisors live on. Moments come from a fixed seed;
// HCPTEST_SEED selects another.
//
// Start reading at TestChaos: clients that change their minds against one node, three,
// and a real libvirt. A plain run kills a few times, make chaos as often as
// HCP_CHAOS_KILLS says.
//
// Fail-over of several nodes: start reading at TestNodes. A plain run strikes each
// victim role a few times; make failover as often as HCP_CHAOS_ROUNDS says, and
// prints how long each took.
//
// Faults of every part, with each process on a host of its own: start reading at
// TestClusterUnderAttack, then commonFaults. A plain run makes each fault once, make
// cluster-test as often as HCP_CLUSTER_ROUNDS says.
//
// An upgrade, node by node, from the release before: TestI10_NodesOfTwoReleasesServeTogether.
package chaos
