/** Queries this machine's MariaDB server as an administrator. It uses MariaDB's own client, which knows root's option files. */
import process from 'node:process';
import { SystoleError } from '@systole/kernel';
import type { Layout, Settings } from '@systole/ra/mariadb/settings';
import { type Ran, runFileSync } from '../system/run-file.ts';

const accessDenied = /^ERROR (?:1045|1698)\b/mu;

const causeOf = ({ error, stderr }: Ran): string => error?.message ?? stderr.trim().split('\n').at(-1) ?? '';

export class MariadbClient {
  /** Root's own, the agent's, and that of Debian's maintenance scripts. A standby has the primary's root password. */
  readonly #logins: readonly (readonly string[])[];
  readonly #connection: readonly string[];

  constructor({ user, defaults }: Settings, { work, socket }: Layout) {
    this.#logins = [
      ['mariadb', ...defaults],
      ['runuser', '-u', user, '--', 'mariadb', `--defaults-file=${work}/client.cnf`],
      ['mariadb', '--defaults-file=/etc/mysql/debian.cnf'],
    ];
    this.#connection = ['--protocol=socket', `--socket=${socket}`, '--connect-timeout=10', '--batch'];
  }

  #run(input: string, format: string): Ran {
    const run = ([program = '', ...args]: readonly string[]): Ran =>
      runFileSync(program, [...args, ...this.#connection, format], { input, env: { ...process.env, HOME: '/root' } });
    const [first = [], ...others] = this.#logins;
    const own = run(first);
    const fallbacks = (accessDenied.test(own.stderr) ? others : []).values().map(run);
    return fallbacks.find(({ status }) => status === 0) ?? own;
  }

  /** Returns the lines of the output. */
  query(statements: string, format: '--skip-column-names' | '--vertical' = '--skip-column-names'): readonly string[] {
    const ran = this.#run(statements, format);
    if (ran.status !== 0) throw new SystoleError('failed', `MariaDB refuses a query: ${causeOf(ran)}`);
    return ran.stdout.split('\n').filter(Boolean);
  }

  /** Whether the server executes the statements. */
  accepts(statements: string): boolean {
    return this.#run(statements, '--silent').status === 0;
  }

  /** Why the running server cannot be queried. */
  refusal(): string | undefined {
    const ran = this.#run('SELECT 1 FROM mysql.user LIMIT 1', '--silent');
    return ran.status === 0 ? undefined : causeOf(ran);
  }
}
