import { signal } from '@preact/signals';
import { navigate, parameters } from '../app/address.ts';
import { hasDrafts } from '../parts/drafts.ts';
import { describeError, randomId, request, RequestError } from './request.ts';
import { forgetKey, signIn, user } from './session.ts';

const PENDING = 'holdfast.sign-in';
/** The parameter of a window that signs in for another tab. It names the channel on which that tab waits. */
const FOR_TAB = 'sign-in-for';

/** What the tab keeps while the browser is at the identity provider. */
interface Pending {
  readonly verifier: string;
  /** The view to return to. */
  readonly search: string;
}

interface Session {
  readonly token: string;
  readonly user: string;
}

/** Why the last sign-in or sign-out has failed. */
export const signInFailure = signal('');

export async function hasSingleSignOn(): Promise<boolean> {
  const methods = (await (await request('auth/methods')).json()) as { readonly oidc: boolean };
  return methods.oidc;
}

/** Goes to the identity provider. That would discard drafts, so a tab with any sends another window. */
export async function signOn(): Promise<void> {
  if (!hasDrafts()) return leaveForProvider();
  const channel = new BroadcastChannel(randomId());
  channel.addEventListener('message', ({ data }: MessageEvent<Session>) => {
    channel.close();
    signIn(data.token, data.user);
  });
  if (open(`?${FOR_TAB}=${channel.name}`, '', 'popup') === null)
    signInFailure.value = 'Allow this page to open a window, in which you sign in.';
}

async function leaveForProvider(): Promise<void> {
  try {
    const response = await request('auth/authorization-request');
    const { url, verifier } = (await response.json()) as { readonly url: string; readonly verifier: string };
    sessionStorage.setItem(PENDING, JSON.stringify({ verifier, search: location.search } satisfies Pending));
    location.assign(url);
  } catch (error) {
    signInFailure.value = describeError(error);
  }
}

/** Exchanges the response of the provider for a session, if the address has one and this tab has asked for it. */
export async function completeSingleSignOn(): Promise<void> {
  const { search: response, pathname } = location;
  const given = new URLSearchParams(response);
  if (given.has(FOR_TAB)) return leaveForProvider();
  // Views have a parameter `state` too.
  if (!given.has('state') || !(given.has('code') || given.has('error'))) return;
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? 'null') as Pending | null;
  sessionStorage.removeItem(PENDING);
  const channel = new URLSearchParams(pending?.search).get(FOR_TAB);
  history.replaceState(undefined, '', pathname + (channel === null ? (pending?.search ?? '') : ''));
  if (pending === null) return;
  try {
    const body = JSON.stringify({ response, verifier: pending.verifier });
    const headers = { 'content-type': 'application/json' };
    const created = await request('auth/session', { method: 'POST', headers, body });
    const session = (await created.json()) as Session;
    signIn(session.token, session.user);
    if (channel === null) return;
    new BroadcastChannel(channel).postMessage(session);
    close();
  } catch (error) {
    forgetKey();
    signInFailure.value = describeError(error);
  }
}

/** Forgets the key of this tab. A session also ends in the cluster. */
export async function signOut(): Promise<void> {
  // The address can have a statement or a key of this user.
  if (
    !navigate(Object.fromEntries(Array.from(parameters.value.keys(), (name) => [name, undefined])), {
      replace: true,
    })
  )
    return;
  signInFailure.value = '';
  try {
    if (user.value !== undefined) await request('auth/session', { method: 'DELETE' });
  } catch (error) {
    const hasEnded = error instanceof RequestError && error.status === 401;
    if (!hasEnded) signInFailure.value = `The session stays valid until it expires. ${describeError(error)}`;
  }
  forgetKey();
}
