import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Resource } from '../api/resource.ts';

/** A module that is loaded when the component first appears. */
export function useLazy<T>(load: () => Promise<T>): Resource<T> {
  const loaded = useSignal<Resource<T>>({});
  useEffect(() => {
    load().then(
      (data) => (loaded.value = { data }),
      () => (loaded.value = { problem: 'A part of the console could not be loaded. Reload the page.' }),
    );
  }, []);
  return loaded.value;
}
