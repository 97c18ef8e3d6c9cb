/**
 * A statement job that has rows left returns with its checkpoint, so that it continues with its first `NOW()`. It returns stopped,
 * because its owner can have cancelled it since the backup. Other jobs can simply be started again, and are not restored.
 */
import { decodeJsonObject, decodeUtf8, hasPrefixAmong, utf8 } from '@holdfast/io';
import { listUsedKeys } from '@holdfast/migrate';
import { JOB_CHECKPOINTS, JOBS, type SystemRow, type SystemRows } from '../format/system-rows.ts';
import { type Attention, formatCommand } from './attention.ts';

/** As long as the admin app keeps a job that has ended, in milliseconds. */
const KEPT_MS = 30 * 86_400_000;

/** The members that are read here of the record of a job, and of its checkpoint. */
interface StoredJob {
  readonly id?: string;
  readonly kind?: string;
  readonly endedAtMs?: number;
  readonly parameters?: { readonly query?: string; readonly keyspace?: string };
}
interface StoredCheckpoint {
  readonly next?: string | null;
  readonly changed?: number;
}

export interface UnfinishedJob {
  /** The checkpoint precedes the record. */
  readonly rows: readonly SystemRow[];
  readonly attention: Attention;
  /** The keyspace that it changes. */
  readonly keyspace: string | undefined;
  /**
   * For the restore of that keyspace alone, in which the job cannot continue; undefined before its first change, and if it uses no
   * key with the restored prefix.
   *
   * @param isExact all rows are now as in the backup. Otherwise the job may have changed some of the remaining ones since.
   */
  ofKeyspace(prefix: Uint8Array, isExact: boolean): Attention | undefined;
}

/** The open statement jobs, and those that have failed or were cancelled after a part of their changes. */
export function listUnfinishedJobs({ jobs }: SystemRows, nowMs: number): readonly UnfinishedJob[] {
  const byKey = new Map(jobs.map((row) => [decodeUtf8(row.key) ?? '', row]));
  return Array.from(byKey).flatMap(([key, row]) => {
    const job: StoredJob = decodeJsonObject(row.value) ?? {};
    if (!key.startsWith(JOBS) || job.kind !== 'statement') return [];
    const { id = '', endedAtMs, parameters } = job;
    const checkpoint = byKey.get(JOB_CHECKPOINTS + id);
    const { next, changed = 0 }: StoredCheckpoint = (checkpoint && decodeJsonObject(checkpoint.value)) ?? {};
    if (next === null || (endedAtMs !== undefined && changed === 0)) return [];
    const message = 'A restore has paused the job. Retry it to continue.';
    const paused = {
      state: 'cancelled',
      endedAtMs: nowMs,
      error: { code: 'HF_CANCELLED', message, atMs: nowMs },
    };
    const value = endedAtMs === undefined ? utf8(JSON.stringify({ ...job, ...paused })) : row.value;
    const rows = [...(checkpoint === undefined ? [] : [checkpoint]), { ...row, value }];
    const query = parameters?.query ?? '';
    return {
      keyspace: parameters?.keyspace,
      ofKeyspace(prefix, isExact) {
        if (changed === 0 || (prefix.length > 0 && !mayUsePrefix(query, prefix))) return undefined;
        const problem = `At the restored moment, the job ${id} had changed only the rows before the key base64url:${next}.`;
        const operands = [`query=${query}`, `from=base64url:${next}`];
        return isExact
          ? {
              kind: 'job',
              problem: `${problem} The command changes the others, with a new NOW(). Remove its comment sign, and run it only once.`,
              command: `# ${formatCommand('holdfast job start statement', operands)}`,
            }
          : {
              kind: 'job',
              problem: `${problem} Restored rows from that key on lack its change.`,
              command: formatCommand('holdfast job show', [id]),
            };
      },
      rows: rows.map((one) => ({ ...one, expiresAtMs: Math.max(one.expiresAtMs, nowMs + KEPT_MS) })),
      attention: {
        kind: 'job',
        problem: `The job ${id} ${endedAtMs === undefined ? 'is paused' : 'had stopped'} after it has changed ${changed} rows with ${JSON.stringify(query)}. The command changes the remaining ones.`,
        command: `${endedAtMs === undefined ? '' : '# '}${formatCommand('holdfast job retry', [id])}`,
      },
    };
  });
}

function mayUsePrefix(query: string, prefix: Uint8Array): boolean {
  try {
    return hasPrefixAmong(prefix, listUsedKeys(query));
  } catch {
    // The release that has accepted the statement can have had other rules.
    return true;
  }
}
