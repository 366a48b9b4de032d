-- +goose Up
-- The resources of all registered kinds. The fence and the turn are as in vms. A deleted resource has no row.
-- Jobs, events, quota holds and labels name a resource in their column vm.
create table resources (
    id           text primary key,
    epoch        bigint not null,
    seq          bigint not null,
    event_seq    bigint not null,
    kind         text not null,
    project      text not null,
    owner        text not null,
    name         text not null,
    state        text not null,
    turn_job     text not null,
    turn_step    text not null,
    turn_attempt bigint not null,
    created_at   bigint not null,
    body         text not null,
    record_only  smallint not null default 0
);
create unique index resources_name on resources (project, kind, name);
create index resources_kind on resources (project, kind, created_at, id);

-- The references that no other table indexes. project is that of the source, and owned is 1 if the target owns it.
create table edges (
    source  text not null,
    type    text not null,
    target  text not null,
    project text not null,
    owned   smallint not null,
    primary key (source, type, target)
);
create index edges_target on edges (target, project, source);
