/** Waits until the new standbys of a database have caught up. It holds no turn, because a copy can take hours. */
import type { StatusReport } from '@systole/api';
import { listed, sh, SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import { databaseNamed } from '../definition/database.ts';
import { isWorking, serverRow } from '../definition/database-servers.ts';
import type { Report } from '../planning/plan.ts';
import { ask } from '../planning/planner.ts';
import { type Execution, host } from './host.ts';
import { observe } from './observe.ts';

const timeoutMs = 180_000;
const pollMs = 300;
/** The agent retries every few seconds, and a report may be left over from before the command. */
const brokenMs = 20_000;

function problemOn(status: StatusReport, resource: string, node: string): string | undefined {
  const { replication } = serverRow(status, resource, node) ?? {};
  if (replication !== undefined)
    return replication.state === 'broken' ? (replication.cause ?? 'it is broken') : undefined;
  const failure = status.failures.find((one) => one.resource === resource && one.node === node);
  return failure && `its ${failure.operation} failed: ${failure.reason ?? 'see its log'}`;
}

/** A long copy is not an error. @throws SystoleError if a standby keeps failing. */
export function* awaitStandbys(name: string, { nodes, wereProbed }: NonNullable<Report['standbys']>): Execution {
  if (nodes.length === 0) return;
  const first = yield* observe();
  const { resource } = databaseNamed(first.cib.configuration, name);
  // The cluster may have found the server unfit before it belonged to the database.
  for (const node of nodes)
    if (wereProbed === true || first.status.failures.some((one) => one.resource === resource && one.node === node))
      yield* ask('cleanUp', { resource, node, isWhole: true });
  yield* host('announce', `Waiting for ${listed(nodes)} to catch up …`);
  for (let workedAt = first.now; ; yield* call('sleep', pollMs)) {
    const { status, now } = yield* observe();
    const isProtected = status.resources.some(
      ({ id, replication }) => id === resource && replication?.state === 'in-sync',
    );
    if (isProtected && nodes.every((node) => isWorking(status, resource, node))) return;
    const [problem] = nodes.flatMap((node) => {
      const cause = problemOn(status, resource, node);
      return cause === undefined ? [] : `the standby on ${node} does not replicate: ${cause}`;
    });
    if (problem === undefined) workedAt = now;
    else if (now - workedAt > brokenMs)
      throw new SystoleError(
        'failed',
        `${problem}\nThe primary keeps running. ${sh`See: systole service logs ${name}`}`,
      );
    if (now - first.now > timeoutMs) return;
  }
}
