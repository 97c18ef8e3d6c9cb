/**
 * What may cross from one thread to another, for the type checker. JavaScript copies almost anything without a warning;
 * with these types a message crosses as intended, or does not compile.
 *
 * - {@link Shareable}: both threads use it at the same time, through `Atomics` (shared memory).
 * - {@link Transferable}: moves; the sender's object is empty afterwards (an ArrayBuffer, a port).
 * - {@link ThreadBound}: belongs to the thread that made it (a connection, a file, a map, a callback).
 *
 * Types only: a brand has no bytes and no cost.
 */
declare const ownership: unique symbol;

/** Shared memory, or an object that consists only of it. */
export type Shareable<T> = T & { readonly [ownership]: 'shareable' };
/** An object that moves. The sender names it in the transfer list and does not use it afterwards. */
export type Transferable<T> = T & { readonly [ownership]: 'transferable' };
/** An object that must stay on its thread, even where JavaScript would copy it. */
export type ThreadBound<T> = T & { readonly [ownership]: 'thread-bound' };

export const shareable = <T extends SharedArrayBuffer | ArrayBufferView<SharedArrayBuffer>>(
  memory: T,
): Shareable<T> => memory as Shareable<T>;
export const transferable = <T extends object>(value: T): Transferable<T> => value as Transferable<T>;
export const threadBound = <T extends object>(value: T): ThreadBound<T> => value as ThreadBound<T>;

type Primitive = string | number | boolean | bigint | null | undefined;
/** Memory of one thread, which a message would copy. Use `transferable` or shared memory. */
type Unshared = ArrayBuffer | ArrayBufferView<ArrayBuffer>;
// With `never` as the parameter, every function matches.
type Callable = ((...parameters: never[]) => unknown) | (abstract new (...parameters: never[]) => unknown);

/**
 * `T`, with `never` in place of every part that must not cross a thread boundary: functions, promises, class instances
 * with methods, maps, weak references, unshared memory, thread-bound objects.
 */
export type Crossing<T> = T extends Primitive
  ? T
  : T extends { readonly [ownership]: infer Kind }
    ? Kind extends 'thread-bound'
      ? never
      : T
    : T extends SharedArrayBuffer | ArrayBufferView<SharedArrayBuffer>
      ? T
      : T extends Unshared | Callable | symbol
        ? never
        : T extends object
          ? { readonly [K in keyof T]: Crossing<T[K]> }
          : never;
