import { asError } from '@holdfast/io';
import { HoldfastError, ProtocolError, VALUE_BYTES_MAX } from '@holdfast/wire';
import type { ClientObserver } from '../../base/observer.ts';

/**
 * The reason for closing a connection after an exception while its data were processed.
 * @throws exceptions that the node has not caused, unless the observer handles them
 */
export function endReason(thrown: unknown, observer: ClientObserver): HoldfastError {
  if (thrown instanceof ProtocolError) return thrown;
  if (observer.exception === undefined) throw thrown;
  observer.exception(asError(thrown));
  return new HoldfastError('HF_CONNECTION_LOST', {
    detail: 'an exception occurred while the response was read',
  });
}

/** A frame must have space for the largest operation. */
export function checkFrameSize(frameBytesMax: number): HoldfastError | undefined {
  if (frameBytesMax >= 2 * VALUE_BYTES_MAX) return undefined;
  return new HoldfastError('HF_UNSUPPORTED', {
    detail: `the node accepts frames of at most ${frameBytesMax} bytes`,
  });
}
