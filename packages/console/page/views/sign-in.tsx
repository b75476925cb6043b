/** The screens before the console itself: connecting, and signing in. */
import type { Hello } from '@systole/api/console';
import type { JSX } from 'preact';
import { Logo } from '../components/icon.tsx';
import { ErrorMessage, PageHeader } from '../components/layout.tsx';
import { SignInForm } from './sign-in-form.tsx';

interface Props {
  readonly methods: Hello['signIn'];
  readonly problem: string | undefined;
  readonly onDone: () => void;
}

export const SignIn = ({ methods, problem, onDone }: Props): JSX.Element => (
  <main class="entrance">
    <Logo />
    <div class="card">
      <PageHeader title="Sign in" description={`Cluster console on ${location.hostname}`} />
      {problem !== undefined && <ErrorMessage text={problem} />}
      <SignInForm methods={methods} onDone={onDone} />
    </div>
  </main>
);

export const Connecting = ({ problem }: Pick<Props, 'problem'>): JSX.Element => (
  <main class="entrance connecting">
    <h1>
      <Logo />
    </h1>
    {problem === undefined ? (
      <p role="status" class="muted">
        Connecting to {location.hostname}…
      </p>
    ) : (
      <ErrorMessage text={problem} />
    )}
  </main>
);
