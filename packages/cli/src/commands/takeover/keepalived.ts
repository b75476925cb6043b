/**
 * `systole takeover keepalived`. It derives its remaining work from the state of the nodes, so it can be repeated after an
 * interruption.
 */
import { type Cib, clusterOption, type Configuration, resourceIdOf } from '@systole/cib';
import { describeChange, plannedChanges } from '@systole/diagnostics/decision/plan';
import { SystoleError } from '@systole/kernel';
import { Session } from '@systole/language/session';
import {
  adoptedRoles,
  coverageProblems,
  hasHolds,
  instancesOf,
  isFenced,
  type KeepalivedNodes,
  managedAddresses,
  resourcesOn,
  withFencingKept,
  withHolds,
} from '@systole/takeover/keepalived';
import type { Difference } from '@systole/takeover/keepalived-differences';
import { host } from '../../editing/editing-session.ts';
import { keepalivedOptions } from '../../options/takeover.ts';
import { durationArgument } from '../../shell/arguments.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import { present } from '../../host/time-zone.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { alone } from './alone.ts';
import { discardHeld, rollBack } from './keepalived-back.ts';
import { listDifferences, rehearse, waitForTimers, watchForLosses } from './keepalived-rehearsal.ts';
import { IDLE_MS, isMaster, listSteps, markAdopted, namesWhere, perform, reconfigure } from './keepalived-steps.ts';

export function takeOver(context: Context, args: readonly string[]): Promise<number> {
  const { values, positionals } = readCommandOptions(args, keepalivedOptions, { allowPositionals: true });
  const [file, extra] = positionals;
  if (file === undefined) throw new UsageError('takeover keepalived: missing argument FILE');
  if (extra !== undefined) throw new UsageError(`takeover keepalived: unexpected argument "${extra}"`);
  const watchMs = durationArgument(values.watch ?? '10s', '--watch');
  return alone(context, () => takeOverAlone(context, file, watchMs));
}

const hasFencingEnabled = ({ configuration }: Cib): boolean => clusterOption(configuration, 'fencing-enabled');

async function takeOverAlone(context: Context, file: string, watchMs: number): Promise<number> {
  const text = host(context).readFile(file);
  const load = (configuration: Configuration): Configuration => {
    const session = new Session(configuration, host(context));
    session.load(text, file, 'update');
    return withFencingKept(configuration, session.draft.finish());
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
  const others = live.configuration.resources.map(({ id }) => id).filter((id) => !resources.includes(id));
  if (isFenced(live.configuration)) context.remark('this cluster has fencing, which stays enabled');
  else if (others.length > 0 && hasFencingEnabled(live) && !hasFencingEnabled(loaded))
    context.remark(`warning: ${file} disables fencing, which also affects ${others.join(', ')}`);
  // The checks start first: a location rule treats a check without a result as failed, and would stop the address.
  const held = resourcesOn(loaded, running[0] ?? '', Date.now())
    .filter(({ root, agent }) => resources.includes(root) && agent !== 'check')
    .map(({ root }) => root);
  const masters = namesWhere(nodes, isMaster);
  const backups = [...nodes.keys()].filter((node) => !masters.includes(node));
  if (context.options.isDryRun)
    return listSteps(context, [
      [['all'], `load ${file} in maintenance, and start its health checks`],
      [running, "rehearse the resources, and compare the result with keepalived's"],
      [[...backups, ...masters].filter((node) => running.includes(node)), 'disable and kill keepalived'],
      [['all'], 'end maintenance, and roll back if an address or a real server is lost'],
    ]);

  context.remark(`loading ${file} in maintenance; keepalived keeps running`);
  await reconfigure(context, `takeover keepalived ${file}`, (configuration) => withHolds(load(configuration), held));
  await waitForTimers(context);
  context.remark("rehearsing: comparing addresses, routes, IPVS rules and checks with keepalived's");
  const before = await rehearse(context, await perform(context, 'inspect'), resources);
  if (before.differences.length > 0 && !context.options.isForced) {
    // A repeated command finds keepalived stopped on some nodes.
    if (namesWhere(nodes, ({ saved }) => saved !== undefined).length > 0)
      return await giveUp(context, resources, 'Systole would not do what keepalived did', before.differences);
    await discardHeld(context, await liveCib(context));
    if (!hasHolds(live.configuration)) {
      // The properties come last: with fencing enabled again but no fence device, the checks would not be stopped.
      await reconfigure(context, 'takeover keepalived: undo', ({ options }) => ({ ...live.configuration, options }));
      await reconfigure(context, 'takeover keepalived: undo', () => live.configuration);
    }
    throw new SystoleError(
      'refused',
      `keepalived keeps running, because Systole would not do the same:${listDifferences(before.differences)}\nCorrect ${file} and repeat the command, or accept these differences with --force`,
      { details: { problems: before.differences.map((one) => one.text) } },
    );
  }
  for (const difference of before.differences) context.remark(`warning: ${difference.text}`);
  const stopping = await agreeToDisruption(context, resources);
  if (stopping === undefined) return exitStatus.failed;
  const accepted = new Set([...before.differences.map(({ subject }) => subject), ...stopping]);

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

  // A check may depend on keepalived in a way that the rehearsal cannot hide, such as the state of its systemd unit.
  const isAccepted = ({ subject }: Difference): boolean => accepted.has(subject);
  const { differences } = await rehearse(context, stopped, resources);
  const failed = differences.filter((one) => one.isFailedCheck === true && !isAccepted(one));
  if (failed.length > 0) return await giveUp(context, resources, 'checks fail now that keepalived has stopped', failed);

  await adopt(context, stopped, held);
  context.remark(`watching the addresses and real servers for ${watchMs / 1000} s`);
  const lost = await watchForLosses(context, before.nodes, watchMs, isAccepted);
  if (lost.length > 0) return await giveUp(context, resources, 'service was lost after the switch', lost);
  return await reportResult(context, resources);
}

/** Rolls back to keepalived. @throws SystoleError with the reason. */
async function giveUp(
  context: Context,
  resources: readonly string[],
  reason: string,
  differences: readonly Difference[],
): Promise<never> {
  // The findings disappear with the resources.
  const { troubles: findings = [] } = await context.client.status();
  const causes = findings
    .filter(({ level, about }) => level !== 'note' && about.resource !== undefined)
    .map(({ text, cause }) => `\n  ${text}${cause === undefined ? '' : `: ${cause}`}`);
  const explanation = `${reason}:${listDifferences(differences)}${causes.join('')}`;
  context.remark(`rolling back, because ${explanation}`);
  await rollBack(context, resources);
  throw new SystoleError(
    'failed',
    `the takeover was rolled back and keepalived is running again, because ${explanation}`,
    {
      details: { problems: differences.map(({ text }) => text) },
    },
  );
}

/**
 * Asks for confirmation if the end of maintenance would do more than start and promote resources.
 *
 * @returns the addresses that the user has agreed to stop, or undefined if the answer is no.
 */
async function agreeToDisruption(
  context: Context,
  resources: readonly string[],
): Promise<readonly string[] | undefined> {
  const live = await liveCib(context);
  const after = { ...live, configuration: withHolds(live.configuration, []) };
  const changes = plannedChanges(after, present())
    .map((change) => describeChange(change, after))
    .filter(({ kind }) => kind !== 'start' && kind !== 'promote');
  if (changes.length === 0) return [];
  const list = changes.map(({ text }) => `  ${text}\n`).join('');
  const isAgreed = await context.confirm(
    `Systole does not agree with keepalived. After the takeover it will:\n${list}For the reason, see systole status and systole explain ${resources[0]}. Continue?`,
  );
  const stopping = resourcesOn(live, '', Date.now()).filter(({ id }) =>
    changes.some(({ kind, resource }) => kind === 'stop' && resource === id),
  );
  return isAgreed ? [...managedAddresses(stopping).keys()] : undefined;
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

async function reportResult(context: Context, resources: readonly string[]): Promise<number> {
  const [status, live] = [await context.client.status(), await liveCib(context)];
  const primitives = resourcesOn(live, status.node, Date.now()).filter(({ root }) => resources.includes(root));
  const rows = primitives.map(({ id }) => ({
    id,
    nodes: status.resources.filter((row) => resourceIdOf(row.id) === id).flatMap(({ nodes }) => nodes),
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
