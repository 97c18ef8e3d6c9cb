import type { ComponentChildren } from 'preact';
import { navigate, parameters } from '../app/address.ts';

/** A form whose fields become parameters of the address. Its fields take their initial values from {@link filter}. */
export function Filters({ children }: { readonly children: ComponentChildren }) {
  return (
    <form
      // The fields are uncontrolled, so the back button needs new ones.
      key={parameters.value.toString()}
      class="filters"
      aria-label="Filters"
      onSubmit={(event) => {
        event.preventDefault();
        const fields = [...new FormData(event.currentTarget)] as [string, string][];
        navigate({
          after: undefined,
          ...Object.fromEntries(fields.map(([name, text]) => [name, text || undefined])),
        });
      }}
    >
      {children}
      <button type="submit">Apply</button>
    </form>
  );
}

export function filter(name: string): string | undefined {
  return parameters.value.get(name) ?? undefined;
}

/** A query string without the undefined members. */
export function toQuery(members: Readonly<Record<string, string | undefined>>): URLSearchParams {
  return new URLSearchParams(
    Object.entries(members).filter((member): member is [string, string] => member[1] !== undefined),
  );
}

/** Buttons for a list whose position is the parameter `after`. @param next undefined on the last page */
export function Pagination({ next }: { readonly next: string | undefined }) {
  const isFirst = filter('after') === undefined;
  if (isFirst && next === undefined) return null;
  return (
    <div class="buttons">
      <button type="button" disabled={isFirst} onClick={() => navigate({ after: undefined })}>
        First page
      </button>
      <button type="button" disabled={next === undefined} onClick={() => navigate({ after: next })}>
        Next page
      </button>
    </div>
  );
}
