/** Waits until the primary has created the `databases`, and every member that is online has their logins. */
import { SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import { awaitedApplications, loginFile, membersOf, preparedDatabases } from '../preparation.ts';
import type { Execution } from './host.ts';
import { observe } from './observe.ts';

const timeoutMs = 90_000;
const pollMs = 300;
/** A node retries within seconds, and its report may be left over from before the command. */
const failingMs = 10_000;

/** @throws SystoleError if a node keeps failing. The option stays, and the node keeps trying. */
export function* awaitApplications(name: string): Execution {
  const began = (yield* observe()).now;
  for (let workedAt = began; ; yield* call('sleep', pollMs)) {
    const { cib, now } = yield* observe();
    const database = preparedDatabases(cib.configuration).find(({ service }) => service === name);
    if (database === undefined || database.databases.length === 0) return;
    const members = membersOf(cib, database.resource);
    if (members[0]?.role !== 'primary' || !database.isManaged)
      return yield* call('remark', `note: the databases are created when the cluster runs a primary of ${name}`);
    const failing = members.find(({ report }) => report?.problem !== undefined);
    const [late] = awaitedApplications(cib, database);
    if (failing === undefined && late === undefined) {
      const files = database.databases.map((one) => loginFile(name, one));
      return yield* call('remark', `note: every node has the address and the password in ${files.join(', ')}`);
    }
    if (failing === undefined) workedAt = now;
    else if (now - workedAt > failingMs)
      throw new SystoleError(
        'failed',
        `${failing.node}: ${failing.report?.problem}\nThe definition of ${name} was stored, and the node keeps trying.`,
      );
    if (now - began > timeoutMs)
      throw new SystoleError(
        'timedOut',
        `${late?.node} has not prepared the databases of ${name} yet; see "systole status"`,
      );
  }
}
