import { useEffect, useRef } from 'preact/hooks';
import { caller, mayCluster } from '../api/rights.ts';
import { Link } from '../parts/page.tsx';
import { view } from './address.ts';
import { CLUSTER_ROLES, NAVIGATION, TITLES } from './views.ts';

/** A sidebar, or one scrolling row on a narrow screen. */
export function Navigation() {
  const nav = useRef<HTMLElement>(null);
  useEffect(() => {
    const reveal = (): void =>
      nav.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
    reveal();
    const narrow = matchMedia('(max-width: 900px)');
    narrow.addEventListener('change', reveal);
    return () => narrow.removeEventListener('change', reveal);
  }, [view.value, caller.value]);
  const groups = NAVIGATION.map(({ group, views }) => ({
    group,
    views: views.filter((name) => CLUSTER_ROLES[name] === undefined || mayCluster(CLUSTER_ROLES[name])),
  })).filter(({ views }) => views.length > 0);
  return (
    <nav ref={nav} class="views" aria-label="Views">
      {groups.map(({ group, views }) => (
        <div key={group} role="group" aria-label={group}>
          <span aria-hidden="true">{group}</span>
          {views.map((name) => (
            <Link key={name} view={name} aria-current={view.value === name ? 'page' : undefined}>
              {TITLES[name]}
            </Link>
          ))}
        </div>
      ))}
    </nav>
  );
}
