import { useEffect, useState } from 'preact/hooks';
import { isRefused, isWellFormed, key, signIn, user } from '../api/session.ts';
import { hasSingleSignOn, signInFailure, signOn } from '../api/single-sign-on.ts';
import { hasDrafts } from '../parts/drafts.ts';
import { Problem } from '../parts/page.tsx';
import { Mark } from './mark.tsx';

function describeRefusal(): string {
  if (key.value === '' || !isRefused.value) return '';
  if (user.value !== undefined) return `The session of ${user.value} has ended. Sign in again.`;
  return isWellFormed(key.value)
    ? 'This key is not accepted. It may be incomplete, expired or revoked.'
    : 'This key contains a space, a curly quote or another character that keys do not have. Copy only the key.';
}

/** Offers single sign-on, and prompts for an API key. It is stored for this tab, and sent to this admin app only. */
export function SignIn() {
  const [hasProvider, setHasProvider] = useState(false);
  useEffect(() => void hasSingleSignOn().then(setHasProvider, () => setHasProvider(false)), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement).get('key');
    if (typeof given === 'string' && given.trim() !== '') signIn(given.trim());
  };
  return (
    <main>
      <form class="sign-in" onSubmit={submit}>
        <Mark />
        <h1>Holdfast</h1>
        {hasProvider && (
          <button type="button" class="primary" onClick={() => void signOn()}>
            Use single sign-on
          </button>
        )}
        {hasDrafts() && <p>Your unsaved changes are kept. Sign in to continue with them.</p>}
        <Problem text={signInFailure.value} />
        <label for="key">API key</label>
        <input
          id="key"
          name="key"
          type="password"
          autocomplete="current-password"
          autofocus
          required
          spellcheck={false}
        />
        <Problem text={describeRefusal()} />
        <button type="submit" class={hasProvider ? undefined : 'primary'}>
          Sign in
        </button>
        <p class="quiet-text">
          <code>npm start</code> keeps a key in <code>.holdfast/development-key</code>. The key stays in this
          tab.
        </p>
      </form>
    </main>
  );
}
