import type { NodeFigures } from '../../../src/console/messages.ts';
import { parameters } from '../app/address.ts';
import { Chart } from '../charts/chart.tsx';
import { linesOfNodes } from '../charts/chart-lines.ts';
import { state } from '../live/live.ts';
import { EventList } from '../overview/event-list.tsx';
import { bytes, count, duration, milliseconds, NOTHING, percent } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Facts, Link, Page, Panel } from '../parts/page.tsx';
import { RangeTable } from '../ranges/ranges-view.tsx';

/** The state, the history and the ranges of one node. */
export function NodeView() {
  const id = Number(parameters.value.get('node'));
  const nodes = state.value?.nodes ?? [];
  const node = nodes.find((one) => one.id === id);
  if (node === undefined) {
    return (
      <Page title="Node">
        <p class="notice">
          The cluster has no such node. The <Link view="overview">overview</Link> lists all of them.
        </p>
      </Page>
    );
  }
  const all = nodes.map((one) => one.id);
  const line = (name: string) => linesOfNodes(all, name).filter((one) => one.node === id);
  return (
    <Page title={`Node ${id}`} lead={node.address}>
      <Panel title="Status">
        <Status {...node} />
      </Panel>
      <div class="charts two">
        <Chart
          title="Operations per second"
          of="operations"
          lines={line('operations')}
          unit={count}
          least={1}
        />
        <Chart title="Log sync, p99" of="sync" lines={line('syncP99')} unit={milliseconds} least={1} />
        <Chart title="CPU, cores" of="cpu" lines={line('cpu')} unit={count} least={1} />
        <Chart title="Memory" of="memory" lines={line('memory')} unit={bytes} least={1e6} />
      </div>
      {node.state !== 'down' && <RangeTable node={id} />}
      <EventList node={id} />
    </Page>
  );
}

function Status(node: NodeFigures) {
  const { state: now, ready, reason, verdict, activity } = node;
  if (now === 'down') {
    return (
      <p>
        <Icon name="critical" /> This node does not respond, so there are no current figures.
        {verdict !== undefined && ` The other nodes consider it ${verdict}.`}
      </p>
    );
  }
  const disk = activity?.disk;
  return (
    <>
      <p>
        <Icon name={now === 'serving' && ready ? 'healthy' : 'warning'} /> {now}
        {!ready && ', not ready'}
        {reason !== undefined && `: ${reason}`}
      </p>
      <Facts
        facts={{
          Version: node.version ?? NOTHING,
          Uptime: duration(node.uptimeSeconds),
          Replicas: count(node.replicas),
          'Ranges led': count(node.leads),
          'Entries behind': count(node.entriesBehind),
          SSTables: bytes(activity?.tableBytes),
          'Raft log': bytes(activity?.logBytes),
          'Disk free': disk === undefined ? NOTHING : `${bytes(disk.freeBytes)} of ${bytes(disk.totalBytes)}`,
          'Write stalls': percent(activity?.stalled),
          Watches: count(activity?.watches),
          Clock: node.isClockAgreed ? 'in sync' : 'not in sync',
        }}
      />
    </>
  );
}
