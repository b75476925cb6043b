/** Signs in with a password, if the node accepts passwords, or with a sign-in link. */
import type { Hello } from '@systole/api/console';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { onSignedInElsewhere, signIn } from '../api.ts';
import { verbatim } from '../components/fields.tsx';
import { ErrorMessage } from '../components/layout.tsx';
import { Command } from '../components/text.tsx';

interface Props {
  readonly methods: Hello['signIn'];
  readonly onDone: () => void;
}

export function SignInForm({ methods, onDone }: Props): JSX.Element {
  const [error, setError] = useState<string>();
  const [isBusy, setIsBusy] = useState(false);
  // A link that is opened in another tab of this browser signs this tab in, too.
  useEffect(() => onSignedInElsewhere(onDone), []);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const textOf = (name: string): string => {
      const value = form.get(name);
      return typeof value === 'string' ? value : '';
    };
    const [link, user] = [textOf('link').trim(), textOf('user').trim()];
    if (link === '' && user === '') {
      setError(
        methods.includes('password') ? 'enter a user name and password, or a sign-in link' : 'enter a sign-in link',
      );
      return;
    }
    setIsBusy(true);
    setError(undefined);
    try {
      await signIn(link === '' ? { user, password: textOf('password') } : { code: link.replace(/^.*#in=/, '') });
      onDone();
    } catch (cause) {
      setError((cause as Error).message);
      setIsBusy(false);
    }
  };
  return (
    <form class="stack" onSubmit={(event) => void submit(event)}>
      {error !== undefined && <ErrorMessage text={error} />}
      {methods.includes('password') && (
        <>
          <label>
            User name
            <input name="user" {...verbatim} autocomplete="username" />
          </label>
          <label>
            Password
            <input name="password" type="password" autocomplete="current-password" />
          </label>
          <p class="divider">or</p>
        </>
      )}
      <label>
        Sign-in link
        <input name="link" type="text" inputMode="url" {...verbatim} />
      </label>
      <p class="muted">
        To create a link, run on this node: <Command text="systole console link" />
      </p>
      <button class="button primary" disabled={isBusy}>
        Sign in
      </button>
    </form>
  );
}
