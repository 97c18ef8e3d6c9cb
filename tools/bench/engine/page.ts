import { type Comparison, renderTable } from './report.ts';

export interface RunFacts {
  readonly command: string;
  readonly date: string;
  readonly entries: number;
  readonly rounds: number;
  readonly minutes: number;
  readonly machine: string;
  readonly programs: readonly string[];
  readonly missingPrograms: readonly string[];
}

/** Everything from this line on is written by hand and kept. */
const BY_HAND = '## Where the time goes';

/** The page of the documentation: written by `npm run bench -- engine --write-docs`. */
export function renderPage(facts: RunFacts, comparisons: readonly Comparison[], before: string): string {
  const start = before.indexOf(BY_HAND);
  return `${measuredPart(facts, comparisons)}\n${start < 0 ? `${BY_HAND}\n` : before.slice(start)}`;
}

function measuredPart(facts: RunFacts, comparisons: readonly Comparison[]): string {
  const missed = comparisons.filter(({ bar, row }) => bar !== undefined && bar > 0 && row.ratio < bar);
  return `# The storage engine against its peers

Written by \`${facts.command}\` on ${facts.date}. Run the command to change it; only the last section is written by hand.

- **Machine:** ${facts.machine}.
- **Database:** ${facts.entries.toLocaleString('en')} entries, keys of 16 bytes, values of 100 bytes (or 256, see the row), no compression, bloom filters of 10 bits per key. Larger loads are multiples of that.
- **Method:** every measurement is a separate process; Holdfast and its peers alternate in ${facts.rounds} round${facts.rounds === 1 ? '' : 's'}; the table has medians (loads of ten times as many entries: one round). The whole run took ${facts.minutes.toFixed(1)} minutes. A ratio is how many times better Holdfast is. Reads are warmed up by one scan and by at least 0.3 seconds of the same reads; writes that are synced or go into a filled database, and mixed ones, by 0.3 seconds of the same; synced writes begin half a second after the database was opened. Reads run on a filled and compacted database.
- **Peers:** classic-level (LevelDB), lmdb${facts.programs.length === 0 ? '' : `, and without Node.js ${facts.programs.join(', ')}`}.${facts.missingPrograms.length === 0 ? '' : ` Not on this machine: ${facts.missingPrograms.join(', ')}.`}

${renderTable(comparisons)}

## What the rows mean

| row | ours | peers |
| --- | --- | --- |
| writes without \`sync\` | \`Tree.write\`: in the log file (page cache) and visible when the promise resolves; calls of one turn share one write | LevelDB and RocksDB: in the log file (page cache) when the call returns; lmdb with \`noSync\` |
| writes with \`sync\` | complete after \`fdatasync\` of the log, which writes of one turn share; written by the calling thread (\`logWrites: 'caller'\`), which has no other work here | LevelDB: \`fdatasync\` of its log for each group of its writer queue; lmdb: each transaction synced |
| reads | \`Tree.get\`, \`multiGet\` and cursors on mapped tables: values as views (copies from \`multiGet\`), every value touched | classic-level: copies in Buffers by \`getSync\`, \`getMany\`, \`nextv(1000)\`; lmdb: \`getBinaryFast\`, \`getRange\` |
| "through level" and awaited reads | \`@holdfast/level\`, with the interface of classic-level; values are copied to Buffers | classic-level |
| 64 in flight | 64 calls, then all of their promises | the same |
| event loop held | delay of a 1 ms timer (\`monitorEventLoopDelay\` less that millisecond) at p99.9 while batches of 100 are loaded, flushed and compacted | the same loop; LevelDB uses its own threads |

## Write amplification of Holdfast

Bytes written to tables per flushed byte at the end of the measurement, if a compaction had ended. The log, which has every byte once more, is not counted.

${listAmplifications(comparisons)}

## Bars missed

${missed.length === 0 ? 'None.' : missed.map(({ row, bar }) => `- ${row.workload}: ${row.ratio.toFixed(2)} x ${row.peerName}, ${bar} x required`).join('\n')}
`;
}

function listAmplifications(comparisons: readonly Comparison[]): string {
  const lines = new Map<string, string>();
  for (const { row, workload, writeAmplification } of comparisons) {
    if (workload.start === 'filled' || writeAmplification === undefined) continue;
    lines.set(row.workload, `- ${row.workload}: ${writeAmplification.toFixed(2)}`);
  }
  return lines.size === 0 ? 'No compaction had ended.' : [...lines.values()].join('\n');
}
