/** Publishes which of this node's PostgreSQL replication passwords have been in the CIB, until they are replaced. */
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import { earlierConfigurations } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { exposedPasswordAttribute, isExposedPassword } from '@systole/diagnostics/findings/postgresql';
import type { Logger } from '@systole/linux/system/log';
import type { TaskRunner } from '@systole/machine/task-runner';
import { readReplicationLogin } from '../host/cluster-query/replication-login.ts';
import type { PeriodicCheck } from '../host/runtime/periodic-check.ts';
import type { Backend } from '../http/request/backend.ts';

const tickMs = 2000;
/** An operator may replace the password by hand. */
const rereadMs = 300_000;

/** This release exposes no password, so a daemon that finds none at its start stops looking. */
export function exposedPasswordCheck(
  { node, request }: Pick<Backend, 'node' | 'request'>,
  tasks: Pick<TaskRunner, 'query' | 'executed'>,
  log: Logger,
): PeriodicCheck {
  /** The value of each attribute. Undefined until the files have been read. */
  let wanted: Readonly<Record<string, string | null>> | undefined;
  let last = { at: -Infinity, executed: 0 };
  let isBusy = false;

  async function read(): Promise<void> {
    last = { at: performance.now(), executed: tasks.executed };
    const { configuration } = node.cib;
    const values = Object.fromEntries(Object.keys(wanted ?? {}).map((name): [string, string | null] => [name, null]));
    for (const { id, nodes, parameters } of postgresqlPairs(configuration)) {
      // Setup never passed the password of a resource with rep_mode.
      if (!nodes.includes(node.self) || parameters.has('rep_mode')) continue;
      const { password } = await readReplicationLogin(tasks, configuration, id, node.self);
      const stored = [configuration, ...earlierConfigurations(node.controller.replica.state)];
      if (password !== undefined && isExposedPassword(password, stored)) values[exposedPasswordAttribute(id)] = 'true';
    }
    wanted = values;
  }

  const isPublished = (): boolean => {
    const published = transientAttributes(nodeState(node.cib, node.self));
    return Object.entries(wanted ?? {}).every(([name, value]) => (published.get(name) ?? null) === value);
  };

  async function check(): Promise<void> {
    if (tasks.executed !== last.executed || performance.now() - last.at > rereadMs) await read();
    if (wanted === undefined) return;
    if (!isPublished()) await request({ type: 'setAttributes', node: node.self, values: wanted, isPrivate: true });
    else if (!Object.values(wanted).includes('true')) wanted = {};
  }

  const run = (): void => {
    if (isBusy || !node.controller.state.isAgreed || node.controller.state.quorum !== 'held') return;
    isBusy = true;
    check()
      .catch((error: unknown) =>
        log.warn({ event: 'postgresql.passwordUnread', err: error }, 'could not check the replication password'),
      )
      .finally(() => (isBusy = false));
  };
  const isNeeded = (): boolean =>
    node.controller.state.quorum === 'held' && (wanted === undefined || Object.keys(wanted).length > 0);
  return { intervalMs: tickMs, isNeeded, run };
}
