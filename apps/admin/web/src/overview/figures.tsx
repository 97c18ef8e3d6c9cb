import { ranges, state } from '../live/live.ts';
import type { Explained } from '../parts/explanations.ts';
import { bytes, count, milliseconds } from '../parts/format.ts';
import { Term } from '../parts/term.tsx';

/** The most important figures of the cluster. */
export function Figures() {
  const latest = state.value?.latest ?? {};
  // A cluster always has ranges, so there are none only while no node responds.
  const isKnown = ranges.value.length > 0;
  const stored = ranges.value.reduce((sum, [, , , , , size]) => sum + size, 0);
  const failures =
    latest['failedUnapplied'] === undefined
      ? undefined
      : (latest['failedUnapplied'] ?? 0) + (latest['failedUnknown'] ?? 0) + (latest['failedApplied'] ?? 0);
  return (
    <dl class="figures">
      <Figure of="operations" label="Reads/s" value={count(latest['reads'])} />
      <Figure of="operations" label="Writes/s" value={count(latest['writes'])} />
      <Figure of="readLatency" label="Read, p99" value={milliseconds(latest['readP99'])} />
      <Figure of="writeLatency" label="Write, p99" value={milliseconds(latest['writeP99'])} />
      <Figure of="failures" label="Failures/s" value={count(failures)} />
      <Figure of="data" label="Data" value={bytes(isKnown ? stored : undefined)} />
      <Figure of="range" label="Ranges" value={count(isKnown ? ranges.value.length : undefined)} />
      <Figure of="watches" label="Watches" value={count(latest['watches'])} />
    </dl>
  );
}

interface FigureProps {
  readonly of: Explained;
  readonly label: string;
  readonly value: string;
}

function Figure({ of, label, value }: FigureProps) {
  const [number, ...unit] = value.split(' ');
  return (
    <div>
      <dt>
        <Term of={of}>{label}</Term>
      </dt>
      <dd>
        {number}
        {unit.length > 0 && <small> {unit.join(' ')}</small>}
      </dd>
    </div>
  );
}
