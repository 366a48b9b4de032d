-- +goose Up
-- name_scope is the ID of the resource within which a name is unique, or empty if it is unique in the project.
-- The previous release neither reads nor writes it, and checks names itself.
alter table resources add column name_scope text not null default '';
drop index resources_name;
create unique index resources_name on resources (project, kind, name, name_scope);
