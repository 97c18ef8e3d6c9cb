import { asError } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';
import { type Rule } from './rules.ts';

/** The parameters of a function, in order and by name. */
type Parameters = Readonly<Record<string, Rule>>;

/** What a function accepts, and how it reports other arguments. */
export interface Signature<IsAsync extends boolean = boolean> {
  readonly isAsync: IsAsync;
  readonly names: readonly string[];
  readonly rules: readonly Rule[];
}

/** A signature for each method of `T`. A new method does not compile until it has one. */
export type Signatures<T> = {
  readonly [Name in keyof T & string as T[Name] extends Method ? Name : never]: T[Name] extends AsyncMethod
    ? Signature<true>
    : Signature<false>;
};

type Method = (...given: never[]) => unknown;
type AsyncMethod = (...given: never[]) => Promise<unknown>;
type Callable = (this: unknown, ...given: unknown[]) => unknown;

/** The signature of a function that returns a promise, and rejects it for invalid arguments. */
export function rejects(parameters: Parameters = {}): Signature<true> {
  return { isAsync: true, names: Object.keys(parameters), rules: Object.values(parameters) };
}

/** The signature of a function that throws for invalid arguments. */
export function throws(parameters: Parameters = {}): Signature<false> {
  return { ...rejects(parameters), isAsync: false };
}

/**
 * Surplus arguments are errors too: the caller of `tx.delete(key, { ifRevision })` expects a condition.
 *
 * @throws HoldfastError `HF_BAD_REQUEST`
 */
export function checkCall(name: string, { names, rules }: Signature, given: readonly unknown[]): void {
  for (let i = 0; i < rules.length; i++) {
    const problem = rules[i](given[i]);
    if (problem !== undefined) throw badRequest(`${name}(): ${names[i]}${problem}`);
  }
  for (let i = rules.length; i < given.length; i++) {
    if (given[i] !== undefined) throw badRequest(`${name}(${names.join(', ')}) takes no further arguments`);
  }
}

/** Makes the methods of a class check their arguments before they run. Call it once, in a static block. */
export function checkMethods<T extends object>(prototype: T, signatures: NoInfer<Signatures<T>>): void {
  for (const [name, signature] of Object.entries<Signature>(signatures)) {
    const method = Reflect.get(prototype, name) as Callable;
    Object.defineProperty(prototype, name, { value: checking(name, signature, method) });
  }
}

/**
 * A view of `target` whose methods check their arguments, for interfaces with an implementation per transport. The calls that
 * `target` makes to itself are not checked again.
 */
export function checked<T extends object>(target: T, signatures: NoInfer<Signatures<T>>): T {
  const view = {} as T;
  for (const [name, signature] of Object.entries<Signature>(signatures)) {
    const method: Callable = (...given) => (Reflect.get(target, name) as Callable).apply(target, given);
    Reflect.set(view, name, checking(name, signature, method));
  }
  return view;
}

/**
 * Makes `await` of a builder reject, because it would otherwise succeed without sending anything. The method is not part of
 * the type, so that linters do not take each step of the builder for a promise.
 */
export function rejectAwait(prototype: object, detail: string): void {
  const value = (_: unknown, rejected?: (reason: unknown) => unknown): Promise<unknown> =>
    Promise.reject(badRequest(detail)).catch(rejected);
  // oxlint-disable-next-line unicorn/no-thenable -- This is how an `await` is detected.
  Object.defineProperty(prototype, 'then', { value });
}

function checking(name: string, signature: Signature, method: Callable): Callable {
  return function (...given) {
    try {
      checkCall(name, signature, given);
    } catch (error) {
      if (signature.isAsync) return Promise.reject(asError(error));
      throw error;
    }
    return method.apply(this, given);
  };
}
