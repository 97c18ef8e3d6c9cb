import { useEffect, useState } from 'preact/hooks';
import { signIn, user } from '../api/session.ts';
import { beginSingleSignOn, hasSingleSignOn, signInFailure } from '../api/single-sign-on.ts';
import { Mark } from './mark.tsx';

/** Offers single sign-on, and prompts for an API key. It is stored for this tab, and sent to this admin app only. */
export function SignIn({ wasTried }: { readonly wasTried: boolean }) {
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
          <button type="button" class="primary" onClick={() => void beginSingleSignOn()}>
            Use single sign-on
          </button>
        )}
        {signInFailure.value !== '' && (
          <p class="problem" role="alert">
            {signInFailure.value}
          </p>
        )}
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
        {wasTried && (
          <p class="problem" role="alert">
            {user.value === undefined
              ? 'This key is not accepted, or may not see the whole cluster.'
              : `The session of ${user.value} has ended, or may not see the whole cluster.`}
          </p>
        )}
        <button type="submit" class={hasProvider ? undefined : 'primary'}>
          Sign in
        </button>
        <p class="quiet-text">
          A key that may monitor the cluster. <code>npm start</code> keeps one in{' '}
          <code>.holdfast/development-key</code>. The key stays in this tab.
        </p>
      </form>
    </main>
  );
}
