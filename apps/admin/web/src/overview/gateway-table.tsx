import { state } from '../live/live.ts';
import { count, milliseconds } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Term } from '../parts/term.tsx';

export function GatewayTable() {
  const gateways = state.value?.gateways ?? [];
  if (gateways.length === 0) return null;
  return (
    <section aria-label="Gateways">
      <h2>Gateways</h2>
      <div class="scroll" tabIndex={0} role="group" aria-label="List of gateways">
        <table>
          <thead>
            <tr>
              <th scope="col">Address</th>
              <th scope="col">State</th>
              <th scope="col" class="number">
                Requests/s
              </th>
              <th scope="col" class="number">
                <Term of="http">p99</Term>
              </th>
              <th scope="col" class="number">
                <Term of="failures">Failures/s</Term>
              </th>
            </tr>
          </thead>
          <tbody>
            {gateways.map(({ url, isUp, requestsPerSecond, msP99, failuresPerSecond }) => (
              <tr key={url} class={isUp ? '' : 'away'}>
                <th scope="row">{url.replace(/^https?:\/\//, '')}</th>
                <td>
                  <Icon name={isUp ? 'healthy' : 'warning'} /> {isUp ? 'serving' : 'down'}
                </td>
                <td class="number">{count(isUp ? requestsPerSecond : undefined)}</td>
                <td class="number">{milliseconds(msP99)}</td>
                <td class="number">{count(isUp ? failuresPerSecond : undefined)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}
