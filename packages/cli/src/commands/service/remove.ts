/** `systole service remove`: stops a service with its own timeouts, and only then deletes it. */
import { namedResources, resourceIdOf } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { setRole } from '@systole/language/edits/resource-meta';
import { operationTimeouts, serviceNamed } from '@systole/procedures/service-parts';
import { changeConfiguration } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { withoutWaiting } from '../../shell/operations.ts';
import { until } from '../../shell/until.ts';

const clusterMarginMs = 60_000;

/** The service's own constraints go first, so that only changes to other constraints are remarked on. */
function removeAll(draft: Draft, ids: readonly string[]): void {
  const own = draft.items.filter(
    (item) =>
      item.kind === 'constraint' &&
      namedResources(item.value).some((id) => ids.includes(id)) &&
      namedResources(item.value).every((id) => ids.includes(id)),
  );
  draft.remove([...own.map(({ id }) => id), ...ids]);
}

export async function remove(given: Context, name: string): Promise<void> {
  const context = withoutWaiting(given);
  const { ids, tops } = serviceNamed((await context.client.cib()).configuration, name);
  if (context.options.isDryRun)
    return void (await changeConfiguration(given, `service remove ${name}`, (draft) => removeAll(draft, ids), tops));
  if (context.terminal.isInteractive && !(await context.confirm(`Stop and delete ${ids.join(', ')}?`))) return;
  await stopAndDelete(context, name, `service remove ${name}`);
  given.answer({ service: name, removed: ids }, `${name} was stopped and removed.`);
}

/** @throws SystoleError if the service does not stop. It then stays in the configuration, disabled. */
export async function stopAndDelete(context: Context, name: string, command: string): Promise<void> {
  const { client, terminal } = context;
  const { configuration } = await client.cib();
  const { ids, tops } = serviceNamed(configuration, name);
  const isOwn = (id = ''): boolean => ids.includes(resourceIdOf(id));
  const held = (await client.status()).resources.find(
    ({ id, managed, nodes }) => isOwn(id) && !managed && nodes.length > 0,
  );
  if (held !== undefined)
    throw new SystoleError(
      'refused',
      `cannot stop ${held.id}, which is unmanaged, blocked or in maintenance; see systole status`,
    );
  await changeConfiguration(context, `${command}: stop`, (draft) => setRole(draft, tops, 'Stopped'), tops);
  const { startMs, stopMs } = operationTimeouts(configuration, name);
  let calm = 0;
  const hasStopped = await until(
    { what: `${name} to stop`, timeoutMs: startMs + stopMs + clusterMarginMs, terminal },
    async () => {
      const { resources, transition } = await client.status();
      const rows = resources.filter(({ id }) => isOwn(id));
      const blocked = rows.find(({ flags, nodes }) => flags.includes('blocked') && nodes.length > 0);
      if (blocked !== undefined)
        throw new SystoleError(
          'failed',
          `${blocked.id} could not be stopped on ${blocked.nodes.join(', ')}; see systole status`,
        );
      const isDone =
        transition.state === 'idle' || transition.remaining?.some(({ resource }) => isOwn(resource)) === false;
      calm = isDone && rows.every(({ nodes }) => nodes.length === 0) ? calm + 1 : 0;
      return calm >= 2;
    },
  );
  if (hasStopped === undefined)
    throw new SystoleError(
      'timedOut',
      `${name} has not stopped; see systole status, and then run: ${sh`systole service remove ${name}`}`,
    );
  await changeConfiguration(context, command, (draft) => removeAll(draft, ids), tops);
}
