import { effect } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { changes } from '../api/resource.ts';
import { key } from '../api/session.ts';
import { splitMembers } from '../parts/json-text.ts';
import { sqlColumn, sqlName, sqlPath } from './sql-names.ts';
import { fetchPage } from './statements.ts';

const SAMPLE_ROWS = 100;
const DEPTH_MAX = 3;
const PATHS_MAX = 500;
const FRESH_MS = 60_000;

const samples = new Map<string, { readonly atMs: number; readonly paths: Promise<readonly string[]> }>();
effect(() => {
  void [key.value, changes.value];
  samples.clear();
});

/** The paths of the fields in the first rows of a keyspace, which has no schema. Empty if they cannot be read. */
export function sampleFields(keyspace: string): Promise<readonly string[]> {
  const known = samples.get(keyspace);
  if (known !== undefined && Date.now() - known.atMs < FRESH_MS) return known.paths;
  const paths = fetchPage(
    `SELECT ${sqlColumn('_value', keyspace)} FROM ${sqlName(keyspace)} LIMIT ${SAMPLE_ROWS}`,
  ).then(
    ({ rows }) => {
      const found = new Set<string>();
      for (const row of rows) addPaths(found, splitMembers(row)?.get('_value') ?? '', []);
      return [...found];
    },
    () => [],
  );
  samples.set(keyspace, { atMs: Date.now(), paths });
  return paths;
}

function addPaths(found: Set<string>, json: string, parents: readonly string[]): void {
  for (const [name, value] of splitMembers(json) ?? []) {
    if (found.size >= PATHS_MAX) return;
    const path = [...parents, parents.length === 0 ? sqlPath(name) : sqlName(name)];
    found.add(path.join('.'));
    if (path.length < DEPTH_MAX) addPaths(found, value, path);
  }
}

export function useFields(keyspace: string): readonly string[] {
  const [paths, setPaths] = useState<readonly string[]>([]);
  useEffect(() => void sampleFields(keyspace).then(setPaths), [keyspace]);
  return paths;
}
