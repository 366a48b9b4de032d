-- Adds @total copies of the only VM, with its quota holds, capacity claim and observation, to a store of commit 99396fb.
-- IDs, names and addresses must match fillRelease and machineOf.
pragma journal_mode = off;
pragma synchronous = off;
pragma cache_size = -500000;
begin;

create temp table model as select * from vms;
create temp table model_observed as select * from observed;
create temp table model_holds as select * from quota_holds;
create temp table model_claim as select * from capacity_claims;

create temp table copies as
select printf('%s%08x', @prefix, value) as id, 'vm-' || value as name, cast(10000000 + value as text) as ref,
    printf('10.%d.%d.%d', 100 + (value >> 16), value >> 8 & 255, value & 255) as ip,
    json_object('team', 'team-' || (value % 100), 'tier', iif(value % 2, 'db', 'web')) as labels,
    (select created_at / 1000000 from model) - @total + value as second,
    (select id from clusters where name = iif(value < @per_cluster, 'local-sim', 'sim-' || (value / @per_cluster))) as cluster
from generate_series(0, @total - 1);

insert into vms
select c.id, epoch, seq, 0, org, project, owner, zone, c.cluster, c.name, holds_name, lifecycle, activity, power, power_at,
    state, state_cut, gone, has_ref, c.ref, quota_class, vcpus, memory_mib, disk_gib, turn_job, turn_step, turn_attempt,
    c.labels, c.second * 1000000,
    json_set(body, '$.id', c.id, '$.name', c.name, '$.hostname', c.name, '$.cluster', c.cluster, '$.ref.id', c.ref,
        '$.sent_refs', json_array(c.ref), '$.provider_name', c.name || '-' || substr(c.id, -8), '$.labels', json(c.labels),
        '$.created_at', strftime('%Y-%m-%dT%H:%M:%SZ', c.second, 'unixepoch')),
    runs, snapshots, volume_gib, due_at
from copies c cross join model;

insert into vm_labels
select c.id, l.key, l.value, project, 0, c.second * 1000000 from model cross join copies c, json_each(c.labels) l;

insert into observed
select c.id, c.cluster, power, missing, at, json_set(body, '$.vm', c.id, '$.cluster', c.cluster, '$.addresses[0].ip', c.ip)
from copies c cross join model_observed;

insert into quota_holds select c.id, resource, amount, org, project, holder from copies c cross join model_holds;
update quota_counters set used = used * (@total + 1);

insert into capacity_claims select c.cluster, c.id, host, vcpus, memory_mib, disk_gib from copies c cross join model_claim;
update capacity set (claimed_vcpus, claimed_memory_mib, claimed_disk_gib) =
    (select total(vcpus), total(memory_mib), total(disk_gib) from capacity_claims where cluster = capacity.cluster);

-- After an upgrade, hcpd slowly adds all VMs to the resource graph. That happens once and is not idle load.
insert into records values ('edge_index', 'edge_index', '', '', 1, cast('{"complete":true}' as blob));

commit;
pragma journal_mode = wal;
