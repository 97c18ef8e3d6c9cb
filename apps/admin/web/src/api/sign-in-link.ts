import { request } from './request.ts';
import { key, signIn } from './session.ts';

/**
 * `npm start` opens the page with `#key=…`. Browsers never send this part of an address, and it is removed here. Only a server in
 * development allows it: such a link leaves a key in histories and chats, and lets its author choose as whom the reader works.
 */
export async function followSignInLink(): Promise<void> {
  const given = new URLSearchParams(location.hash.slice(1)).get('key');
  if (given === null || given === '') return;
  history.replaceState(undefined, '', `${location.pathname}${location.search}`);
  const methods = await request('auth/methods')
    .then((response) => response.json() as Promise<{ readonly link: boolean }>)
    .catch(() => undefined);
  if (methods?.link === true && given !== key.value) signIn(given);
}
