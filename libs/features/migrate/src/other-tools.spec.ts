import { expect, it } from 'vitest';
import { readMigrations } from './migration-files.ts';

const [UP, DOWN] = ['CREATE KEYSPACE a', 'DROP KEYSPACE a'];

const parse = (files: Readonly<Record<string, string>>) =>
  readMigrations({ names: Object.keys(files), read: (path) => files[path] }).flatMap(({ steps }) =>
    steps.map(({ text }) => text),
  );

it.each([
  ['-- migrate:up', '-- migrate:down'],
  ['--migrate:up transaction:false', '--migrate:down transaction:false'],
  ['', '-- migrate:down'],
  [
    '-- +goose NO TRANSACTION\n-- +goose Up\n-- +goose StatementBegin',
    '-- +goose StatementEnd\n-- +goose Down',
  ],
  ['-- +migrate Up notransaction', '-- +migrate Down'],
  ['-- Up Migration', '-- Down Migration'],
  ['------\n-- Up\n------', '------\n-- Down\n------'],
  ['-- !Ups', '-- !Downs'],
  ['', '---- create above / drop below ----'],
  ['-- // First.', '-- //@UNDO'],
])('applies only what is between %j and %j', (up, down) => {
  expect(parse({ '1.sql': `${up}\n${UP};\n${down}\n${DOWN};` })).toEqual([UP]);
  expect(parse({ '1.sql': `\uFEFF${up}\r\n${UP};\r\n${down}\r\nDO $$ it's` })).toEqual([UP]);
});

it('finds an up section after a down section, with its lines', () =>
  expect(() => parse({ '1.sql': `-- migrate:down\n${DOWN};\n-- migrate:up\nSELECT 1` })).toThrow('1.sql:4:'));

it.each(["UPDATE a SET n = '\n-- migrate:down\n' WHERE TRUE", 'UPDATE a SET n = 0 -- down\nWHERE TRUE'])(
  'sees no marker in %j',
  (text) => expect(parse({ '1.sql': `-- Up\n${text};\n-- Rollback:\n-- ${DOWN}` })).toEqual([text]),
);

it.each([
  '-- Down',
  '-- ==== ROLLBACK ====',
  '/* undo */',
  '-- @DOWN',
  '-- migrateDown',
  '-- Reverts the above',
  '-- Rolling back',
  '-- Migration 001: users (DOWN)',
  '-- Write your down migration here',
  '-- Reverse migration',
  '-- down migration',
  '-- Down migration is not maintained',
  '/* -- migrate:down */',
  '-- +micrate Down',
  '-- rambler down',
  '-- DOWN: remove the new row',
  '-- name: down',
  '-- [down]',
  '-- To roll back:',
  '-- migrate:up',
  '-- migrate:dwon',
  '-- +goose ENVSUB ON',
  '--liquibase formatted sql',
  '--changeset ada:1 runAlways:true',
  '-- atlas:txtar',
  '-- depends: 0002',
  '--!include a.sql',
])('refuses %j between statements', (comment) =>
  expect(() => parse({ '1.sql': `${UP};\n${comment}\n${DOWN};` })).toThrow('1.sql:2:'),
);

it.each([
  ['1_a.up.sql', '1_a.down.sql'],
  ['1.up.sql', '1.down.sql'],
  ['1-a-up.sql', '1-a-down.sql'],
  ['1_a.sql', '1_a.rollback.sql'],
  ['1_scale_down.sql', '1_schema.json'],
])('applies %s, and not %s', (up, down) => expect(parse({ [up]: UP, [down]: DOWN })).toEqual([UP]));

it.each([
  '2_b.down.sql',
  '2_b.js',
  '2_b.py',
  '20240101_b',
  'V2__b.sql',
  'U1__a.sql',
  'R__views.sql',
  '002.undo.b.sql',
])('refuses the entry %s', (name) => expect(() => parse({ '1_a.sql': UP, [name]: DOWN })).toThrow(name));

const INSERT = "INSERT INTO a (_key, n) VALUES ('k', 1)";
const DELETE = "DELETE FROM a WHERE _key = 'k'";
const update = (clause: string): string => `UPDATE a ${clause} WHERE TRUE`;

it.each([
  [UP, DOWN],
  [DOWN, UP],
  ['CREATE INDEX n ON a (n)', 'DROP INDEX n ON a'],
  ["ALTER KEYSPACE a SET SCHEMA '{}'", 'ALTER KEYSPACE a DROP SCHEMA'],
  ['ALTER KEYSPACE a SET (quota_bytes = 2)', 'ALTER KEYSPACE a SET (quota_bytes = 1)'],
  [INSERT, DELETE],
  [DELETE, INSERT],
  [update('SET n = n * 100'), update('SET n = n / 100')],
  [update('SET m.n = 1'), update('REMOVE m')],
  [`${INSERT} ON CONFLICT DO UPDATE SET n = 1`, update('SET n = 0')],
])('applies %s and then %s under a heading only in a declared up section', (up, down) => {
  const text = `${up};\n-- Rückgängig\n${down};`;
  for (const start of ['', '/* First */', '-- Up\n'])
    expect(() => parse({ '1.sql': start + text })).toThrow(/1.sql:[34]: this statement could undo/);
  expect(() => parse({ '1.sql': `${up};\n/* 戻す */ DROP KEYSPACE b; ${down}` })).toThrow('could undo');
  expect(parse({ '1.sql': `-- migrate:up\n${text}` })).toEqual([up, down]);
  expect(parse({ '1.up.sql': text })).toEqual([up, down]);
  for (const inline of [
    `${up}; -- up\n${down}; -- down`,
    `${up}; /* down */ ${down}`,
    `${up};\n${down}; -- rollback`,
  ])
    expect(() => parse({ '1.sql': inline })).toThrow('could undo');
  expect(parse({ '1.sql': `${up};\n${down}` })).toEqual([up, down]);
});

it('accepts comments between statements that cannot undo each other', () => {
  const statements = [UP, INSERT, INSERT, update('SET m = n'), update('REMOVE n'), 'DROP KEYSPACE b'];
  expect(parse({ '1.sql': statements.join(';\n-- Next\n') })).toEqual(statements);
});

it('accepts any prose before the first statement, and a temporary keyspace', () => {
  const statements = [UP, 'INSERT INTO b (_key, n) SELECT _key, n FROM a', DOWN];
  expect(parse({ '1.sql': `-- Round down prices\n${statements.join(';')}` })).toEqual(statements);
});

it.each([
  `-- Up Migration\n\n-- Down Migration (cleanup)\n${DOWN}`,
  `-- +micrate Up\n\n-- +micrate Down\n${DOWN}`,
  `-- Up\n-- Prices are rounded\n-- down\n${UP}`,
  `-- Up\n-- Down\n-- Up (part 2)\n${UP}`,
])('refuses the inexact marker in %j', (text) => expect(() => parse({ '1.sql': text })).toThrow('1.sql:3:'));

it('refuses a file that has only a down section', () =>
  expect(() => parse({ '1.sql': `-- Down Migration\n${DOWN}` })).toThrow('1.sql:1:'));

it('refuses a down file with another number than its up file', () =>
  expect(() => parse({ '1_a_up.sql': UP, '2_a_down.sql': DOWN })).toThrow('2_a_down.sql'));

it('refuses a down file without its up file among pairs', () =>
  expect(() => parse({ '1-a-up.sql': UP, '1-a-down.sql': DOWN, '2-b-down.sql': DOWN })).toThrow(
    '2-b-down.sql',
  ));

it.each([
  ['1.sql', `-- migrate:up\n${UP};\n-- migrate:down\n-- This reverses the\n-- up migration\n${DOWN}`],
  ['1.sql', `-- +goose Up\n${UP};\n-- +goose Down\n-- Up\n${DOWN}`],
  ['1.sql', `-- Up Migration\n${UP};\n-- Down Migration\n-- This reverses the\n-- up migration\n${DOWN}`],
  ['1.sql', `-- The down part\n${DELETE};\n-- The up part\n${update('SET n = 1')}`],
  ['1.sql', `-- +goose Up\n-- up\n${INSERT};\n-- down\n${INSERT};`],
  ['1.sql', `-- up\n${INSERT};\n-- down\n${INSERT};\n-- migrate:down`],
  ['1.sql', `-- +mig Down\n${DELETE}`],
  ['1.sql', `-- +goose Up\n${UP};\n-- +goose Up\n${DOWN}`],
  ['1.sql', `-- migrate:up\n${UP};\n-- To roll this back, or to undo it:\n${DOWN}`],
  ['1.sql', `-- migrate:up\n${INSERT};\n-- Down migration: deactivate the rows\n${update('SET n = 0')}`],
  ['1.sql', `${UP};\n-- migrate:down is empty\n${INSERT};\n-- migrate:down`],
  ['1.sql', `${UP};\n-- +goose Down\n-- goose Up\n${INSERT}`],
  ['1.up.sql', `-- up\n${INSERT};\n-- down\n${INSERT};`],
])('lets no prose begin or end a section of %s: %j', (file, text) =>
  expect(() => parse({ [file]: text })).toThrow(/sql:\d: /),
);

it.each([
  `-- DropIndex\nDROP INDEX n ON a;\n-- CreateIndex\nCREATE INDEX n ON a (n);`,
  `DROP INDEX n ON a;--> statement-breakpoint\nCREATE INDEX n ON a (n);`,
  `${DELETE};\n${INSERT}, -- the default\n('l', 2);\n-- That is all.`,
  `-- migrate:up\n${INSERT};\n-- Round prices down to whole cents\n${update('SET n = 1')}`,
])('accepts the ordinary comments of %j', (text) => expect(parse({ '1.sql': text })).toHaveLength(2));
