/** `systole takeover back` and `forget` after a takeover from keepalived. Both can be repeated after an interruption. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cib, Configuration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { withMaintenance } from '@systole/takeover/adoption';
import { hasHolds, heldAddresses, resourcesOn } from '@systole/takeover/keepalived';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import {
  IDLE_MS,
  isMaster,
  listSteps,
  markAdopted,
  namesWhere,
  perform,
  performPatiently,
  reconfigure,
} from './keepalived-steps.ts';

/** How long a restarted keepalived may take to become master, unless `--wait` gives a timeout. */
const ELECTION_MS = 60_000;

/** Whether a takeover from keepalived has begun, and has been neither rolled back nor forgotten. */
export async function hasReplacedKeepalived({ client }: Context): Promise<boolean> {
  const [{ parts }, { configuration }] = [await client.takeOver({ orders: [] }), await client.cib()];
  return hasHolds(configuration) || parts.some(({ takeover }) => takeover?.keepalived?.saved !== undefined);
}

export async function backToKeepalived(context: Context): Promise<number> {
  const [nodes, live] = [await perform(context, 'inspect'), await liveCib(context)];
  const replaced = namesWhere(nodes, ({ saved }) => saved !== undefined);
  if (hasHolds(live.configuration) && replaced.length === 0) return await abandon(context, live);
  const savedIds = new Set([...nodes.values()].flatMap(({ saved }) => saved?.resources ?? []));
  const resources = live.configuration.resources.map(({ id }) => id).filter((id) => savedIds.has(id));
  if (context.options.isDryRun)
    return listSteps(context, [
      [resources.length > 0 ? ['all'] : [], `delete ${resources.join(', ')}, keeping the addresses reachable`],
      [replaced, 'start keepalived'],
    ]);
  const question = `This deletes ${resources.join(', ')} from the cluster and starts keepalived with its own configuration. Continue?`;
  if (resources.length > 0 && !(await context.confirm(question))) return exitStatus.failed;

  await rollBack(context, resources);
  context.answer(
    { done: true },
    'keepalived is managing the addresses again. The cluster is still running; to stop it: systole cluster stop',
  );
  return exitStatus.done;
}

/** Deletes the resources and starts keepalived where it was stopped. @throws SystoleError if it does not take the addresses. */
export async function rollBack(context: Context, resources: readonly string[]): Promise<void> {
  const [nodes, live] = [await perform(context, 'inspect'), await liveCib(context)];
  const replaced = namesWhere(nodes, ({ saved }) => saved !== undefined);
  const retained = await perform(context, 'retain', replaced);
  const retaining = namesWhere(retained, ({ saved }) => (saved?.retained.length ?? 0) > 0);
  const holders = retaining.length > 0 ? retaining : namesWhere(nodes, isMaster);
  context.remark('removing the resources; the addresses stay reachable');
  if (hasHolds(live.configuration)) await discardHeld(context, live);
  const remaining = await liveCib(context);
  const isConfigured = (id: string): boolean => remaining.configuration.resources.some((one) => one.id === id);
  await withdraw(context, remaining, [...nodes.keys()], resources.filter(isConfigured));
  try {
    // The holders start first, so that they win the election and keep their connections.
    context.remark('starting keepalived and waiting for its election');
    await performPatiently(context, 'start', holders);
    await awaitElection(context);
  } catch (error) {
    if (resources.length === 0) throw error;
    await perform(context, 'stop', holders, resources);
    await reconfigure(context, 'takeover back: undo', () => live.configuration);
    await perform(context, 'release', holders);
    const state = hasHolds(live.configuration)
      ? 'The addresses are in place, but do not fail over; repeat systole takeover keepalived or systole takeover back'
      : 'Systole is managing the addresses again';
    throw new SystoleError('failed', `${(error as Error).message}. ${state}`, { cause: error });
  }
  await perform(context, 'release', holders);
  await performPatiently(context, 'start', replaced);
  await perform(context, 'forget', replaced);
}

function without(configuration: Configuration, resources: readonly string[]): Configuration {
  const draft = new Draft(configuration);
  draft.remove(resources);
  return draft.finish();
}

const heldIn = ({ configuration }: Cib): readonly string[] =>
  configuration.resources.filter((one) => hasHolds({ ...configuration, resources: [one] })).map(({ id }) => id);

/** Undoes a takeover that has loaded its configuration but has not stopped keepalived anywhere. */
async function abandon(context: Context, live: Cib): Promise<number> {
  const held = heldIn(live).join(', ');
  if (context.options.isDryRun) return listSteps(context, [[['all'], `delete ${held} without stopping them`]]);
  await discardHeld(context, live);
  context.answer(
    { done: true },
    `Deleted ${held}. keepalived was never stopped. Any health checks remain in the cluster`,
  );
  return exitStatus.done;
}

/** Deletes the resources that are on hold, without stopping them. */
export async function discardHeld(context: Context, live: Cib): Promise<void> {
  const held = heldIn(live);
  const primitives = resourcesOn(live, '', Date.now()).filter(({ root }) => held.includes(root));
  const ids = [...new Set([...held, ...primitives.map(({ id }) => id)])];
  // Only maintenance mode keeps the cluster from stopping a deleted resource, here keepalived's address.
  await reconfigure(context, 'takeover back', (configuration) => withMaintenance(without(configuration, ids), true));
  await context.client.cleanUp({ isWhole: true, isGivenAway: true });
  await waitUntilIdle(context, IDLE_MS);
  await reconfigure(context, 'takeover back', (configuration) => ({
    ...configuration,
    options: live.configuration.options,
  }));
}

/** Stops and deletes the resources. `adopt-ID=STOP` makes the agents keep the IPVS rules and run no notify program. */
async function withdraw(
  context: Context,
  live: Cib,
  nodes: readonly string[],
  resources: readonly string[],
): Promise<void> {
  if (resources.length === 0) return await waitUntilIdle(context, IDLE_MS);
  const ids = resourcesOn(live, '', Date.now())
    .filter(({ root }) => resources.includes(root))
    .map(({ id }) => id);
  await markAdopted(context, nodes, ids, 'STOP');
  try {
    await reconfigure(context, 'takeover back', (configuration) =>
      without(configuration, [...new Set([...resources, ...ids])]),
    );
  } finally {
    await markAdopted(context, nodes, ids, null);
  }
}

/** Waits until keepalived holds every retained address. */
async function awaitElection(context: Context): Promise<void> {
  const timeoutMs = context.options.waitMs ?? ELECTION_MS;
  for (const end = performance.now() + timeoutMs; ; await sleep(200)) {
    const all = [...(await performPatiently(context, 'inspect')).values()];
    const held = new Set(all.flatMap(({ running }) => heldAddresses(running?.instances ?? [])));
    const missing = all.flatMap(({ saved }) => saved?.retained ?? []).filter((ip) => !held.has(ip));
    if (missing.length === 0) return;
    if (performance.now() > end)
      throw new SystoleError(
        'timedOut',
        `keepalived did not take ${missing.join(', ')} within ${timeoutMs / 1000} s; see journalctl -u keepalived`,
      );
  }
}

export async function forgetKeepalived(context: Context): Promise<number> {
  const nodes = await perform(context, 'inspect');
  const isUnfinished = [...nodes.values()].some(
    ({ running, saved }) => running !== undefined || (saved?.retained.length ?? 0) > 0,
  );
  if (isUnfinished || hasHolds((await context.client.cib()).configuration))
    throw new SystoleError('refused', 'the takeover or its rollback is unfinished; repeat that command first');
  const replaced = namesWhere(nodes, ({ saved }) => saved !== undefined);
  if (context.options.isDryRun) return listSteps(context, [[replaced, 'delete the rollback data']]);
  if (!(await context.confirm('You will no longer be able to roll back to keepalived. Continue?')))
    return exitStatus.failed;
  await perform(context, 'forget', replaced);
  context.answer(
    { forgotten: replaced, silent: [], packages: ['keepalived'] },
    `Deleted the rollback data on ${replaced.join(', ')}. You can now uninstall keepalived`,
  );
  return exitStatus.done;
}
