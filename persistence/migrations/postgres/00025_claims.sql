-- +goose Up
-- The ranges of keys that resources hold, such as the CIDR of a subnet. See resource.Claim.
create table claims (
    scope  text collate "C" not null,
    lo     text collate "C" not null,
    hi     text collate "C" not null,
    holder text collate "C" not null,
    sharer text collate "C" not null,
    primary key (scope, lo, hi, holder)
);
create index claims_holder on claims (holder);
