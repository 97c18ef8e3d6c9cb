/** Until it is disposed of, the first SIGINT or SIGTERM aborts `signal` instead of ending the process. */
export function catchInterruption(): Disposable & { readonly signal: AbortSignal } {
  const abort = new AbortController();
  const interrupt = (): void => abort.abort();
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  return {
    signal: abort.signal,
    [Symbol.dispose]: () => void process.off('SIGINT', interrupt).off('SIGTERM', interrupt),
  };
}
