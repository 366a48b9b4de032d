-- +goose Up
-- The ranges of keys that resources hold, such as the CIDR of a subnet. See resource.Claim.
create table claims (
    scope  text not null,
    lo     text not null,
    hi     text not null,
    holder text not null,
    sharer text not null,
    primary key (scope, lo, hi, holder)
);
create index claims_holder on claims (holder);
