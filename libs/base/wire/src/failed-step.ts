import type { HoldfastError } from './holdfast-error.ts';

/** The detail of an error that one step of a transaction has caused. Its form is part of the protocol: see {@link readFailedStep}. */
export function describeFailedStep(position: number, reason: string): string {
  return `step ${position}: ${reason}`;
}

/** The step that has caused the error of a transaction, counted from 0; undefined if the error names none. */
export function readFailedStep({
  detail = '',
}: HoldfastError): { readonly position: number; readonly reason: string } | undefined {
  const match = /^step (\d+): (.*)$/s.exec(detail);
  return match === null ? undefined : { position: Number(match[1]), reason: match[2] };
}
