/** The part of `AbortSignal` that the client uses. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  readonly reason?: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

export interface CallOptions {
  /**
   * Longest duration of the call in milliseconds, including any wait in its client. Without it, the call has the deadline of the client,
   * 5 s by default, from when it is sent.
   */
  readonly deadlineMs?: number | undefined;
  /** Cancels the call: `HF_CANCELLED`, with outcome `unknown` for a write that was sent. */
  readonly signal?: AbortSignalLike | undefined;
}
