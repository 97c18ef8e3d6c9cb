import { events } from '../live/live.ts';
import { timeOfDay } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';

/** The events of the cluster, or those that name a node, the newest first. */
export function EventList({ node }: { readonly node?: number }) {
  const mention = new RegExp(String.raw`\bnode ${node}\b`, 'i');
  const shown = events.value.filter(({ text }) => node === undefined || mention.test(text));
  return (
    <section class="events" aria-label="Events">
      <h2>Events</h2>
      {shown.length === 0 ? (
        <p class="empty">Nothing has happened since the admin app was started: no failover, no restart.</p>
      ) : (
        <ol tabIndex={0}>
          {shown.map(({ id, atMs, level, text }) => (
            <li key={`${id} ${atMs}`}>
              <time dateTime={new Date(atMs).toISOString()}>{timeOfDay(atMs)}</time>
              <Icon name={level} label={level} />
              <span>{text}</span>
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}
