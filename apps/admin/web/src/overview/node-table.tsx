import type { NodeFigures } from '../../../src/console/messages.ts';
import { state } from '../live/live.ts';
import { bytes, count, duration, milliseconds, NOTHING, percent } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Link } from '../parts/page.tsx';
import { Term } from '../parts/term.tsx';

export function NodeTable() {
  return (
    <section aria-label="Nodes">
      <h2>
        <Term of="node">Nodes</Term>
      </h2>
      <div class="scroll">
        <table>
          <thead>
            <tr>
              <th scope="col">Node</th>
              <th scope="col">State</th>
              <th scope="col" class="number">
                <Term of="leads">Leads</Term>
              </th>
              <th scope="col" class="number">
                Reads/s
              </th>
              <th scope="col" class="number">
                Writes/s
              </th>
              <th scope="col" class="number">
                <Term of="sync">Log sync</Term>
              </th>
              <th scope="col" class="number">
                <Term of="cpu">CPU</Term>
              </th>
              <th scope="col" class="number">
                <Term of="memory">Memory</Term>
              </th>
              <th scope="col" class="number">
                <Term of="disk">Disk free</Term>
              </th>
              <th scope="col" class="number">
                <Term of="stalled">Stalled</Term>
              </th>
              <th scope="col">Up</th>
            </tr>
          </thead>
          <tbody>
            {(state.value?.nodes ?? []).map((node) => (
              <NodeRow key={node.id} {...node} />
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

function NodeRow({
  id,
  state: now,
  ready,
  address,
  version,
  uptimeSeconds,
  leads,
  replicas,
  activity,
}: NodeFigures) {
  const disk = activity?.disk;
  const isWell = now === 'serving' && ready;
  return (
    <tr class={now === 'down' ? 'away' : ''}>
      <th scope="row" title={address}>
        <Link view="node" parameters={{ node: String(id) }}>
          node {id}
        </Link>
      </th>
      <td>
        <Icon name={isWell ? 'healthy' : 'warning'} /> {now === 'serving' && !ready ? 'not ready' : now}
      </td>
      <td class="number" title={`of ${replicas} replicas`}>
        {now === 'down' ? NOTHING : count(leads)}
      </td>
      <td class="number">{count(activity?.readsPerSecond)}</td>
      <td class="number">{count(activity?.writesPerSecond)}</td>
      <td class="number">{milliseconds(activity?.syncMsP99)}</td>
      <td class="number">{count(activity?.cpuCores)}</td>
      <td class="number">{bytes(activity?.residentBytes)}</td>
      <td
        class="number"
        title={disk === undefined ? '' : `${bytes(disk.freeBytes)} of ${bytes(disk.totalBytes)}`}
      >
        {disk === undefined ? NOTHING : percent(disk.freeBytes / disk.totalBytes)}
      </td>
      <td class="number">{percent(activity?.stalled)}</td>
      <td title={version === undefined ? '' : `version ${version}`}>{duration(uptimeSeconds)}</td>
    </tr>
  );
}
