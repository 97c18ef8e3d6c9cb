import { signIn } from '../api/session.ts';
import { Mark } from './mark.tsx';

/** Prompts for an API key. It is stored for this tab, and sent to this admin app only. */
export function SignIn({ wasTried }: { readonly wasTried: boolean }) {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement).get('key');
    if (typeof given === 'string' && given.trim() !== '') signIn(given.trim());
  };
  return (
    <form class="sign-in" onSubmit={submit}>
      <Mark />
      <h1>Holdfast</h1>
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
          This key is not accepted, or may not see the whole cluster.
        </p>
      )}
      <button type="submit" class="primary">
        Sign in
      </button>
      <p class="quiet-text">
        A key that may read the cluster. <code>npm start</code> keeps one in{' '}
        <code>.holdfast/development-key</code>. The key stays in this tab.
      </p>
    </form>
  );
}
