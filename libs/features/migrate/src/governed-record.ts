import type { KeyspaceInfo } from '@holdfast/client';
import { Checkpoint, type Effects, joinEffects } from '@holdfast/transactions';
import { Governance, listChangedTargets, type Snapshot } from './governance.ts';
import type { MigrationRecord } from './history.ts';
import type { MigrationClient } from './migration-client.ts';
import { overtakenError } from './migration-lock.ts';
import { RECORD_PREFIX } from './records.ts';

/** What a run has last read or written of its history. */
export interface RunState extends Snapshot {
  records: readonly MigrationRecord[];
  keyspaces: readonly KeyspaceInfo[];
}

/** The record of one migration. Each write also confirms it for the keyspace of its statement. */
export class GovernedRecord extends Checkpoint<MigrationRecord> {
  readonly #client: MigrationClient;
  readonly #state: RunState;
  readonly #version: number;
  /** What this run has sent since it last knew the row, and the row at that time. As JSON texts. */
  #expected: Set<string | undefined>;

  constructor(client: MigrationClient, state: RunState, version: number) {
    super(client, state.keyspace, RECORD_PREFIX + version);
    this.#client = client;
    this.#state = state;
    this.#version = version;
    this.#expected = new Set([JSON.stringify(state.records.find((one) => one.version === version))]);
  }

  /** @throws HoldfastError `HF_LOCK_NOT_HELD` if somebody else has written the row, which only the next run can judge */
  override async read(): Promise<MigrationRecord | undefined> {
    const before = this.revision;
    const record = await super.read();
    if (!this.#expected.has(JSON.stringify(record))) throw overtakenError();
    if (record !== undefined && this.revision !== before) this.#accept(record);
    return record;
  }

  override async write(next: MigrationRecord, effects?: Effects): Promise<boolean> {
    const state = this.#state;
    const old = state.records.filter(({ version }) => version === this.#version);
    const after = { ...state, records: this.#replace(next) };
    const parts = effects === undefined ? [] : [effects];
    for (const name of listChangedTargets(old, [next])) {
      const governance = await Governance.read(this.#client, name);
      // Either a write without a response has arrived, or another history has claimed the keyspace.
      if (governance.judge(state) === 'in_doubt') {
        const revision = this.revision;
        await this.read();
        if (this.revision === revision) throw overtakenError();
        return false;
      }
      parts.push(governance.confirm(after));
    }
    this.#expected.add(JSON.stringify(next));
    const isWritten = await super.write(next, joinEffects(parts));
    if (isWritten) this.#accept(next);
    return isWritten;
  }

  #accept(record: MigrationRecord): void {
    this.#state.records = this.#replace(record);
    this.#expected = new Set([JSON.stringify(record)]);
  }

  #replace(record: MigrationRecord): readonly MigrationRecord[] {
    return [...this.#state.records.filter(({ version }) => version !== this.#version), record];
  }
}
