import { formatField } from '@holdfast/io';
import type { Finding } from './findings.ts';

/** The used members of `GET /v1/health` of the admin app. */
export interface Health {
  readonly health: string;
  readonly summary: string;
  readonly findings: readonly {
    readonly level: string;
    readonly title: string;
    readonly effect: string;
    readonly advice?: string;
    readonly subjects?: readonly Subject[];
  }[];
}

interface Subject {
  readonly type: string;
  readonly name: string;
  readonly keyspace?: { readonly name: string };
  readonly reason?: string;
}

/** A check for each finding, which fails unless that is a note. */
export function listHealthChecks({ health, summary, findings }: Health): readonly Finding[] {
  const checks = findings.map(({ level, title, effect, advice, subjects = [] }) => ({
    ok: level === 'note',
    text: [`${title}.`, effect, advice ?? [], subjects.flatMap(describeSubject)].flat().join(' '),
  }));
  return health === 'healthy' ? [{ ok: true, text: summary }, ...checks] : checks;
}

/** The title already names a node. */
function describeSubject({ type, name, keyspace, reason }: Subject): readonly string[] {
  if (type === 'node') return [];
  const path = keyspace === undefined ? name : `${keyspace.name}/${name}`;
  return [`[${formatField(reason === undefined ? path : `${path}: ${reason}`)}]`];
}
