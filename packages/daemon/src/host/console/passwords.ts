/** Checks passwords in helper processes: at most two concurrently, each with a timeout. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { fail, ok, type Result } from '@systole/kernel';
import type { Principal } from '../../http/sessions/sign-in.ts';
import { callC, ifAvailable } from '@systole/linux/native/library';
import { pamLibrary } from '@systole/linux/native/pam';
import { endProtection } from '@systole/linux/processes/oom-protection';
import { clusterUser } from '@systole/linux/system/accounts';

export interface PasswordQuestion {
  readonly user: string;
  readonly password: string;
  /** The client's address. */
  readonly from: string;
}

/** `problem` is PAM's message if it rejects the password. */
export interface PasswordAnswer {
  readonly problem?: string;
}

const program = new URL('./password-process.ts', import.meta.url);
const concurrentMax = 2;
const answerMs = 10_000;

interface Options {
  /** The group whose members may use the shell, and therefore the console. */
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

  /** Whether password sign-in is available. It requires PAM. */
  get areTaken(): Promise<boolean> {
    this.#isThere ??= ifAvailable(callC(() => true, pamLibrary)).then(({ calls }) => calls === true);
    return this.#isThere;
  }

  /**
   * Fails with a message for the user. Root must use a sign-in link, because its password protects more than this
   * cluster.
   */
  async principal(question: PasswordQuestion): Promise<Result<Principal, string>> {
    if (this.#asking >= concurrentMax) return fail('too many concurrent sign-ins; try again shortly');
    this.#asking += 1;
    try {
      const { user } = question;
      const problem =
        user === 'root'
          ? 'root cannot sign in with a password; create a link with systole console link'
          : await checkInProcess(question);
      if (problem !== undefined) return fail(problem);
      const isPrivileged = user === clusterUser;
      const { group, groupsOf } = this.#options;
      if (isPrivileged || (group !== undefined && (await groupsOf(user))?.includes(group) === true))
        return ok({ user, isPrivileged, mayDo: true });
      return fail(`${user} may not use this cluster: not a member of the group that api.group names`);
    } finally {
      this.#asking -= 1;
    }
  }
}

function checkInProcess(question: PasswordQuestion): Promise<string | undefined> {
  const child = fork(fileURLToPath(program), [], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  if (child.pid !== undefined) endProtection(child.pid);
  const late = setTimeout(() => child.kill('SIGKILL'), answerMs);
  return new Promise<string | undefined>((resolve) => {
    child.once('message', (answer) => resolve((answer as PasswordAnswer).problem));
    child.once('error', (error) => resolve(error.message));
    child.once('exit', () => resolve('PAM did not respond'));
    child.send(question, (error) => {
      if (error !== null) resolve(error.message);
    });
  }).finally(() => clearTimeout(late));
}
