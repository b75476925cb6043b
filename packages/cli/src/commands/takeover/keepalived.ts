/**
 * `systole takeover keepalived`, and `back` and `forget` after it. Each command derives its remaining work from the
 * state of the nodes, so it can be repeated after an interruption.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeepalivedAct, KeepalivedFacts } from '@systole/api';
import { type Cib, type Configuration, diff } from '@systole/cib';
import { describeChange, plannedChanges } from '@systole/diagnostics/decision/plan';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft';
import { Session } from '@systole/language/session';
import {
  adoptedRoles,
  coverageProblems,
  hasHolds,
  heldAddresses,
  instancesOf,
  type KeepalivedNodes,
  resourcesOn,
  withHolds,
} from '@systole/takeover/keepalived';
import { withMaintenance } from '@systole/takeover/adoption';
import { host } from '../../editing/editing-session.ts';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { present } from '../../shell/time-zone.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { alone } from './alone.ts';

const IDLE_MS = 120_000;
/** How long a restarted keepalived may take to become master, unless `--wait` gives a timeout. */
const ELECTION_MS = 60_000;

/** Runs a step on some nodes, and returns the state of all. @throws SystoleError if a node fails or does not respond. */
async function perform(
  { client }: Context,
  step: KeepalivedAct['step'],
  targets: readonly string[] = [],
  resources: readonly string[] = [],
): Promise<KeepalivedNodes> {
  const names = (await client.status()).nodes.filter(({ kind }) => kind === 'member').map(({ name }) => name);
  const { parts } = await client.takeover({
    orders: names.map((node) => ({
      node,
      act: { type: 'keepalived', step: targets.includes(node) ? step : 'inspect', resources },
    })),
  });
  return new Map(
    names.map((node) => {
      const facts = parts.find((part) => part.node === node)?.takeover;
      if (facts?.problem !== undefined) throw new SystoleError('failed', `${node}: ${facts.problem}`);
      if (facts?.keepalived === undefined)
        throw new SystoleError(
          'refused',
          `${node} did not respond; all nodes must be online and run this version of Systole. Then repeat the command`,
        );
      return [node, facts.keepalived];
    }),
  );
}

const namesWhere = (nodes: KeepalivedNodes, test: (facts: KeepalivedFacts) => boolean): readonly string[] =>
  [...nodes].filter(([, facts]) => test(facts)).map(([name]) => name);

const isMaster = (facts: KeepalivedFacts): boolean => instancesOf(facts).some(({ state }) => state === 'MASTER');

/** Commits a change to the configuration, if there is one, and waits until the cluster has acted on it. */
async function reconfigure(
  context: Context,
  command: string,
  edit: (configuration: Configuration) => Configuration,
): Promise<void> {
  const live = await liveCib(context);
  const after = { ...live, configuration: edit(live.configuration) };
  // --wait applies only to keepalived's election.
  const { waitMs: _waitMs, ...options } = context.options;
  if (diff(live, after).edits.length > 0) await commit(context.withOptions(options), command, live, after);
  await waitUntilIdle(context, IDLE_MS);
}

function listSteps(context: Context, steps: readonly (readonly [nodes: readonly string[], text: string])[]): number {
  const acts = steps.flatMap(([nodes, command]) => nodes.map((node) => ({ node, command })));
  context.answer({ acts }, acts.map(({ node, command }) => `${node}: ${command}`).join('\n'));
  return exitStatus.done;
}

// --- takeover --------------------------------------------------------------------------------------------------

export const takeOver = (context: Context, [file = '']: readonly string[]): Promise<number> =>
  alone(context, () => takeOverAlone(context, file));

async function takeOverAlone(context: Context, file: string): Promise<number> {
  const text = host(context).readFile(file);
  const load = (configuration: Configuration): Configuration => {
    const session = new Session(configuration, host(context));
    session.load(text, file, 'update');
    return session.draft.finish();
  };
  const [nodes, live] = [await perform(context, 'inspect'), await liveCib(context)];
  const running = namesWhere(nodes, (facts) => facts.running !== undefined);
  if (namesWhere(nodes, ({ saved }) => (saved?.retained.length ?? 0) > 0).length > 0)
    throw new SystoleError('refused', 'a rollback was interrupted; finish it first with systole takeover back');
  if (running.length === 0 && !hasHolds(live.configuration)) {
    if (namesWhere(nodes, ({ saved }) => saved !== undefined).length === 0)
      throw new SystoleError(
        'refused',
        `keepalived is not running on any node, so there is nothing to take over; run systole configure load update ${file}`,
      );
    context.answer({ done: true }, 'Systole has already replaced keepalived');
    return exitStatus.done;
  }

  const loaded: Cib = { ...live, configuration: load(live.configuration) };
  const problems = coverageProblems(loaded, nodes, Date.now());
  if (problems.length > 0)
    throw new SystoleError(
      'refused',
      `nothing was changed: ${file} cannot replace keepalived:\n  ${problems.join('\n  ')}`,
      {
        details: { problems },
      },
    );
  const resources = load({ ...live.configuration, resources: [], constraints: [], tags: [] }).resources.map(
    ({ id }) => id,
  );
  // The checks start first: a location rule treats a check without a result as failed, and would stop the address.
  const held = resourcesOn(loaded, running[0] ?? '', Date.now())
    .filter(({ root, agent }) => resources.includes(root) && agent !== 'check')
    .map(({ root }) => root);
  const masters = namesWhere(nodes, isMaster);
  const backups = [...nodes.keys()].filter((node) => !masters.includes(node));
  if (context.options.isDryRun)
    return listSteps(context, [
      [['all'], `load ${file} in maintenance, and start its health checks`],
      [[...backups, ...masters].filter((node) => running.includes(node)), 'disable and kill keepalived'],
      [['all'], 'end maintenance'],
    ]);

  context.remark(`loading ${file} in maintenance; keepalived keeps running`);
  await reconfigure(context, `takeover keepalived ${file}`, (configuration) => withHolds(load(configuration), held));
  if (!(await agreeToDisruption(context, resources))) return exitStatus.failed;

  // A backup that outlived the master would take the addresses.
  context.remark('stopping keepalived; its addresses stay in place');
  await perform(context, 'stop', backups, resources);
  const stopped = await perform(context, 'stop', masters, resources);
  const restarted = namesWhere(stopped, (facts) => facts.running !== undefined);
  if (restarted.length > 0)
    throw new SystoleError(
      'failed',
      `a supervisor has restarted keepalived on ${restarted.join(', ')}; disable it there, then repeat the command`,
    );
  for (const node of namesWhere(nodes, (facts) => facts.running?.isUnit === false))
    context.remark(
      `warning: keepalived.service did not start keepalived on ${node}; make sure that nothing starts it at boot`,
    );

  await adopt(context, stopped, held);
  return await reportResult(context, resources);
}

/** Asks for confirmation if the end of maintenance would do more than start and promote resources. */
async function agreeToDisruption(context: Context, resources: readonly string[]): Promise<boolean> {
  const live = await liveCib(context);
  const after = { ...live, configuration: withHolds(live.configuration, []) };
  const changes = plannedChanges(after, present())
    .map((change) => describeChange(change, after))
    .filter(({ kind }) => kind !== 'start' && kind !== 'promote');
  if (changes.length === 0) return true;
  const list = changes.map(({ text }) => `  ${text}\n`).join('');
  return await context.confirm(
    `Systole does not agree with keepalived. After the takeover it will:\n${list}For the reason, see systole status and systole explain ${resources[0]}. Continue?`,
  );
}

async function adopt(context: Context, nodes: KeepalivedNodes, held: readonly string[]): Promise<void> {
  const live = await liveCib(context);
  for (const [node, facts] of nodes) {
    const values = adoptedRoles(resourcesOn(live, node, Date.now()), instancesOf(facts));
    if (Object.keys(values).length > 0) await context.client.setAttributes({ node, values });
  }
  // Probe again, because keepalived may have moved an address since the configuration was loaded.
  for (const resource of new Set(held)) await context.client.cleanUp({ resource, isWhole: true });
  await waitUntilIdle(context, IDLE_MS);
  await reconfigure(context, 'takeover keepalived: end maintenance', (configuration) => withHolds(configuration, []));
  // An attribute that no start has consumed would suppress a notify program later.
  const ids = resourcesOn(live, '', Date.now())
    .filter(({ root }) => held.includes(root))
    .map(({ id }) => id);
  await markAdopted(context, [...nodes.keys()], ids, null);
}

/** Sets or deletes the node attribute `adopt-ID` of each primitive. */
async function markAdopted(
  { client }: Context,
  nodes: readonly string[],
  ids: readonly string[],
  value: 'STOP' | null,
): Promise<void> {
  const values = Object.fromEntries(ids.map((id) => [`adopt-${id}`, value]));
  for (const node of nodes) await client.setAttributes({ node, values });
}

async function reportResult(context: Context, resources: readonly string[]): Promise<number> {
  const [status, live] = [await context.client.status(), await liveCib(context)];
  const primitives = resourcesOn(live, status.node, Date.now()).filter(({ root }) => resources.includes(root));
  const rows = primitives.map(({ id }) => ({
    id,
    nodes: status.resources.filter((row) => row.id.replace(/:\d+$/u, '') === id).flatMap(({ nodes }) => nodes),
  }));
  const lines = rows.map(
    ({ id, nodes }) => `  ${id}: ${nodes.join(', ') || `not running; see systole explain ${id}`}\n`,
  );
  context.answer(
    { resources: rows },
    `Systole has replaced keepalived:\n${lines.join('')}To roll back: systole takeover back`,
  );
  return rows.every(({ nodes }) => nodes.length > 0) ? exitStatus.done : exitStatus.failed;
}

// --- back and forget -------------------------------------------------------------------------------------------

/** Whether a takeover from keepalived has begun, and has been neither rolled back nor forgotten. */
export async function hasReplacedKeepalived({ client }: Context): Promise<boolean> {
  const [{ parts }, { configuration }] = [await client.takeover({ orders: [] }), await client.cib()];
  return hasHolds(configuration) || parts.some(({ takeover }) => takeover?.keepalived?.saved !== undefined);
}

export async function backToKeepalived(context: Context): Promise<number> {
  const [nodes, live] = [await perform(context, 'inspect'), await liveCib(context)];
  if (hasHolds(live.configuration) && namesWhere(nodes, ({ saved }) => saved !== undefined).length > 0)
    throw new SystoleError(
      'refused',
      'the takeover was interrupted; finish it first by repeating systole takeover keepalived FILE',
    );
  if (hasHolds(live.configuration)) return await abandon(context, live);
  const replaced = namesWhere(nodes, ({ saved }) => saved !== undefined);
  const savedIds = new Set([...nodes.values()].flatMap(({ saved }) => saved?.resources ?? []));
  const resources = live.configuration.resources.map(({ id }) => id).filter((id) => savedIds.has(id));
  if (context.options.isDryRun)
    return listSteps(context, [
      [resources.length > 0 ? ['all'] : [], `delete ${resources.join(', ')}, keeping the addresses reachable`],
      [replaced, 'start keepalived'],
    ]);
  const question = `This deletes ${resources.join(', ')} from the cluster and starts keepalived with its own configuration. Continue?`;
  if (resources.length > 0 && !(await context.confirm(question))) return exitStatus.failed;

  const retained = await perform(context, 'retain', replaced);
  const holders = namesWhere(retained, ({ saved }) => (saved?.retained.length ?? 0) > 0);
  context.remark('removing the resources; the addresses stay reachable');
  await withdraw(context, live, [...nodes.keys()], resources);
  try {
    // The holders start first, so that they win the election and keep their connections.
    context.remark('starting keepalived and waiting for its election');
    await perform(context, 'start', holders);
    await awaitElection(context);
  } catch (error) {
    if (resources.length === 0) throw error;
    await perform(context, 'stop', holders, resources);
    await reconfigure(context, 'takeover back: undo', () => live.configuration);
    await perform(context, 'release', holders);
    throw new SystoleError('failed', `${(error as Error).message}. Systole is managing the addresses again`, {
      cause: error,
    });
  }
  await perform(context, 'release', holders);
  await perform(context, 'start', replaced);
  await perform(context, 'forget', replaced);
  context.answer(
    { done: true },
    'keepalived is managing the addresses again. The cluster is still running; to stop it: systole cluster stop',
  );
  return exitStatus.done;
}

function without(configuration: Configuration, resources: readonly string[]): Configuration {
  const draft = new Draft(configuration);
  draft.remove(resources);
  return draft.finish();
}

/** Undoes a takeover that has loaded its configuration but has not stopped keepalived anywhere. */
async function abandon(context: Context, live: Cib): Promise<number> {
  const held = live.configuration.resources
    .filter((one) => hasHolds({ ...live.configuration, resources: [one] }))
    .map(({ id }) => id);
  const primitives = resourcesOn(live, '', Date.now()).filter(({ root }) => held.includes(root));
  const ids = [...new Set([...held, ...primitives.map(({ id }) => id)])];
  if (context.options.isDryRun)
    return listSteps(context, [[['all'], `delete ${held.join(', ')} without stopping them`]]);
  // Only maintenance mode keeps the cluster from stopping a deleted resource, here keepalived's address.
  await reconfigure(context, 'takeover back', (configuration) => withMaintenance(without(configuration, ids), true));
  await context.client.cleanUp({ isWhole: true, isGivenAway: true });
  await waitUntilIdle(context, IDLE_MS);
  await reconfigure(context, 'takeover back', (configuration) => ({
    ...configuration,
    options: live.configuration.options,
  }));
  context.answer(
    { done: true },
    `Deleted ${held.join(', ')}. keepalived was never stopped. Any health checks remain in the cluster`,
  );
  return exitStatus.done;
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
    const all = [...(await perform(context, 'inspect')).values()];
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
