/** Asks this machine whether a password is right, aside: two at once, and not for ever. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { fail, ok, type Result } from '@systole/kernel';
import type { Guest } from '../../http/passes/sign-in.ts';
import { callC } from '@systole/linux/native/library';
import { pamLibrary } from '@systole/linux/native/pam';
import { endProtection } from '@systole/linux/processes/memory-killer';
import { clusterUser } from '@systole/linux/system/cluster-user';

export interface PasswordQuestion {
  readonly user: string;
  readonly password: string;
  /** The client's address. */
  readonly from: string;
}

/** `problem`: what PAM says where it refuses. */
export interface PasswordAnswer {
  readonly problem?: string;
}

const program = new URL('./password-process.ts', import.meta.url);
const atOnce = 2;
const answerMs = 10_000;

interface Options {
  /** Its members may use the shell, and so the console. */
  readonly group: string | undefined;
  readonly groupsOf: (user: string) => Promise<readonly string[] | undefined>;
}

export class Passwords {
  readonly #options: Options;
  #asking = 0;
  #isThere: Promise<boolean> | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Whether this machine can be asked: it needs PAM, and koffi. */
  get areTaken(): Promise<boolean> {
    this.#isThere ??= callC(() => true, pamLibrary).then(({ calls }) => calls === true);
    return this.#isThere;
  }

  /** Fails with what the user is told. Root comes by a link: its password is worth more than this cluster. */
  async guest(question: PasswordQuestion): Promise<Result<Guest, string>> {
    if (this.#asking >= atOnce) return fail('others are signing in; again in a moment');
    this.#asking += 1;
    try {
      const { user } = question;
      const problem = user === 'root' ? 'root signs in by a link: systole console link' : await askProcess(question);
      if (problem !== undefined) return fail(problem);
      const isPrivileged = user === clusterUser;
      const { group, groupsOf } = this.#options;
      if (isPrivileged || (group !== undefined && (await groupsOf(user))?.includes(group) === true))
        return ok({ user, isPrivileged, mayDo: true });
      return fail(`${user} may not use this cluster: he is not in the group that api.group names`);
    } finally {
      this.#asking -= 1;
    }
  }
}

function askProcess(question: PasswordQuestion): Promise<string | undefined> {
  const child = fork(fileURLToPath(program), [], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  if (child.pid !== undefined) endProtection(child.pid);
  const late = setTimeout(() => child.kill('SIGKILL'), answerMs);
  return new Promise<string | undefined>((resolve) => {
    child.once('message', (answer) => resolve((answer as PasswordAnswer).problem));
    child.once('error', (error) => resolve(error.message));
    child.once('exit', () => resolve('PAM has not answered'));
    child.send(question, (error) => {
      if (error !== null) resolve(error.message);
    });
  }).finally(() => clearTimeout(late));
}
