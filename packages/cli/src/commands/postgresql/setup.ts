/** `systole postgresql setup`, and a database of a stack file: makes a database match its options, from any member. */
import { isIP } from 'node:net';
import { type Cib, isServiceProcedure, parseBoolean } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { readValue, withValue } from '@systole/language/model/values';
import { awaitFreeTurn } from '@systole/procedures/driven-command';
import { refused } from '@systole/procedures/run';
import { changeMembers } from '@systole/services/databases/members';
import { databaseSettings, needNoLostChange, type Settings } from '@systole/services/definition/concurrent-edit';
import { networkAccess } from '@systole/services/postgresql/hba';
import { postgresqlSetupOptions } from '../../options/postgresql.ts';
import { changeConfiguration, liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { awaitPrimary, awaitStandby, refuseIfHeldBack } from './await-role.ts';
import { enableRejoin, planRepairs, type Repairs } from './existing-pair.ts';
import { refuseOtherOptions } from './fixed-options.ts';
import { createPair, membersFor, type SetupRequest } from './new-pair.ts';
import {
  attributeOf,
  findPair,
  hasCurrentStandby,
  isCurrent,
  othersOf,
  type Pair,
  pairsIn,
  primaryOf,
  seenFrom,
  setAttribute,
  standbyRole,
} from './pair.ts';
import { askServer, needOneRelease } from './preflight.ts';
import { removeStandbys } from './remove-standbys.ts';
import { idsFor } from './resources.ts';

interface Outcome {
  /** In a dry run: what it would do. */
  readonly action: 'added' | 'changed' | 'unchanged';
  readonly differences: Repairs['differences'];
  readonly text: string;
}

export async function setup(context: Context, args: readonly string[]): Promise<void> {
  const options = readCommandOptions(args, postgresqlSetupOptions).values;
  const problem = networksProblem(options.allow ?? []);
  if (problem !== undefined) throw new UsageError(`--allow ${problem}`);
  const { action, text } = await matchPair(context, { options, command: 'postgresql setup', isDeclared: false });
  const { node } = await context.client.status();
  context.answer({ done: true, changed: action !== 'unchanged', node, text }, text);
}

export function networksProblem(networks: readonly string[]): string | undefined {
  const wrong = networks.find((network) => {
    const [, address = '', prefix] = /^(.+)\/(\d+)$/.exec(network) ?? [];
    const isNetwork = isIP(address) !== 0 && Number(prefix) <= (isIP(address) === 4 ? 32 : 128);
    return !isNetwork && network !== 'samenet' && (network !== 'none' || networks.length > 1);
  });
  return wrong && `takes networks such as 10.0.0.0/24, samenet, or only none; found "${wrong}"`;
}

/** The existing pair that the options refer to. */
function selectPair(draft: Draft, self: string, { options, isDeclared }: SetupRequest): Pair | undefined {
  const { name, ip, cluster } = options;
  const named = pairsIn(draft).find(({ clone }) => clone === (name ?? (isDeclared ? idsFor(options)[0] : undefined)));
  if (
    named !== undefined &&
    cluster !== undefined &&
    !pairsIn(draft, cluster).some(({ clone }) => clone === named.clone)
  )
    throw refused(
      `${named.clone} uses ${named.server.config}, and cannot be changed to the database cluster ${cluster}`,
    );
  if (named !== undefined || isDeclared) return named;
  const pairs = pairsIn(draft, cluster);
  const found = pairs.find(({ server }) => server.address === ip?.split('/')[0]) ?? findPair(draft, self, cluster);
  if (found !== undefined || ip !== undefined) return found;
  const names = [...new Set(pairs.map(({ clone }) => clone))];
  if (names.length > 1) throw new UsageError(`specify --name with one of: ${names.join(', ')}`);
  return pairs[0];
}

const isStrict = ({ primitive }: Pair): boolean =>
  parseBoolean(readValue(primitive, 'parameters', 'strict_sync') ?? '') === true;

/** Includes a request that waits for a synchronous standby. */
const wantsStrict = (draft: Draft, pair: Pair): boolean =>
  isStrict(pair) || pair.nodes.some((node) => attributeOf(draft, pair, node, 'setup-strict') !== undefined);

function settingsIn(draft: Draft, name: string): Settings | undefined {
  const pair = pairsIn(draft).find(({ clone }) => clone === name);
  return pair && databaseSettings(pair.nodes, { strict: wantsStrict(draft, pair) });
}

/** Commits would wait until the standby has been copied, so until then the request is only recorded. */
async function applyStrictMode(
  context: Context,
  pair: Pair,
  { options, command, isDeclared }: SetupRequest,
): Promise<string> {
  const { primitive, self, nodes } = pair;
  const before = new Draft((await context.client.cib()).configuration);
  const isRequested = nodes.some((node) => attributeOf(before, pair, node, 'setup-strict') !== undefined);
  const isWanted = options.strict ?? (!isDeclared && (isRequested || isStrict(pair)));
  if (isWanted === isStrict(pair) && !isRequested) return '';
  const mustWait = isWanted && !(isCurrent(before, pair, self) && hasCurrentStandby(before, pair));
  if (!mustWait || !isRequested)
    await changeConfiguration(context, command, (draft) => {
      for (const node of nodes)
        setAttribute(draft, pair, node, 'setup-strict', mustWait && node === self ? 'true' : undefined);
      if (!mustWait) draft.update(withValue(draft.need(primitive.id), 'parameters', 'strict_sync', String(isWanted)));
    });
  if (mustWait) return '\nStrict mode is not on yet. Repeat this command once a standby is synchronous.';
  return isWanted ? '\nStrict mode is on: commits wait while there is no standby.' : '\nStrict mode is off.';
}

/** Waits for a new standby, and reports what could hinder a failover to it. @returns a sentence about its state. */
async function finishStandby(context: Context, pair: Pair, node: string): Promise<string> {
  const other = seenFrom(pair, node);
  // A node that joined the cluster later was probed while it was not in node_list, and was found unfit.
  if (!pair.nodes.includes(node)) await context.client.cleanUp({ resource: pair.primitive.id, node, isWhole: true });
  const text = await awaitStandby(context, other);
  const [primary, standby] = await Promise.all([
    askServer(context, 'member', pair),
    askServer(context, 'member', other),
  ]);
  if (standby.canReplicate && !standby.canRewind)
    context.remark(
      'warning: the replication user cannot connect to the database postgres, so every rejoin needs a full copy instead of pg_rewind',
    );
  if (networkAccess(standby.hba) !== networkAccess(primary.hba))
    context.remark(
      `warning: pg_hba.conf on ${other.self} differs from that on ${pair.self}, so clients may be unable to log in after a failover`,
    );
  return `\n${text}`;
}

async function finishStandbys(context: Context, pair: Pair, nodes: readonly string[]): Promise<string> {
  let text = '';
  for (const node of nodes) text += await finishStandby(context, pair, node);
  return text;
}

const describePrimary = ({ self, server }: Pair): string => `${self} is the primary, at ${server.address}.`;

/** @throws SystoleError unless the nodes are members whose server belongs to no other database. */
function refuseUnlessFree(cib: Cib, { server }: Pair, nodes: readonly string[]): void {
  membersFor(cib, { standby: nodes });
  const used = pairsIn(new Draft(cib.configuration)).find(
    (one) => nodes.includes(one.self) && one.server.config === server.config,
  );
  if (used !== undefined) throw refused(`the server on ${used.self} belongs to ${used.clone}`);
}

export async function matchPair(context: Context, request: SetupRequest): Promise<Outcome> {
  const { options, isDeclared } = request;
  const { isDryRun } = context.options;
  const seen = new Draft(request.seen ?? (await liveCib(context)).configuration);
  // The daemons continue a setup whose command was interrupted.
  if (!isDryRun)
    await execute(
      context,
      awaitFreeTurn(startRun(context), 'postgresql-primary', {
        isAwaited: (other) => other.kind.startsWith('postgresql-') || isServiceProcedure(other),
      }),
    );
  const [cib, report] = await Promise.all([liveCib(context), context.client.status()]);
  const draft = new Draft(cib.configuration);
  const found = selectPair(draft, report.node, request);
  await needOneRelease(context);
  if (found === undefined) {
    if (options.ip === undefined) throw new UsageError('specify the floating IP address with --ip');
    const nodes = membersFor(cib, options);
    const [name] = idsFor(options);
    needNoLostChange(name, settingsIn(seen, name), undefined, databaseSettings(nodes, {}));
    const differences = Object.entries(options).flatMap(([option, value]) =>
      option === 'name' ? [] : { option, before: [], after: value === true ? ['yes'] : [value].flat().map(String) },
    );
    const preview = {
      action: 'added',
      differences,
      text: `The command would set up a new database at ${options.ip}.`,
    } as const;
    if (isDryRun && request.mayInspect !== true) return preview;
    if (!report.quorate) throw new SystoleError('noQuorum', 'setting up PostgreSQL requires quorum');
    const pair = await createPair(context, cib, report, request);
    if (isDryRun) return preview;
    const text = `${describePrimary(pair)}${await finishStandbys(context, pair, othersOf(pair))}${await applyStrictMode(context, pair, request)}`;
    return { action: 'added', differences, text };
  }

  let primary = primaryOf(report, found);
  refuseOtherOptions(draft, found, options);
  if (primary === undefined && !isDeclared) {
    refuseIfHeldBack(report, draft, found, found.nodes.find((node) => isCurrent(draft, found, node)) ?? found.self);
    primary = await awaitPrimary(context, found);
  }
  const pair = seenFrom(found, primary ?? found.self);
  const { members, added, removed } = changeMembers({
    name: pair.clone,
    current: pair.nodes,
    primary,
    dataFrom: options['data-from'],
    standbys: options.standby,
  });
  const strict = options.strict ?? (!isDeclared && wantsStrict(draft, pair));
  const wanted = databaseSettings(members, { strict });
  needNoLostChange(pair.clone, settingsIn(seen, pair.clone), settingsIn(draft, pair.clone), wanted);
  if (added.length > 0) refuseUnlessFree(cib, pair, added);
  if (pair.isWrapper) {
    if (added.length + removed.length > 0)
      throw new UsageError('enable automatic rejoin first, by running this command without --standby');
    if (isDeclared) throw refused(`${pair.clone} has the parameter rep_mode; run "systole postgresql setup" first`);
    if (!(await enableRejoin(context, report, pair, request)))
      return { action: 'unchanged', differences: [], text: 'Nothing was changed.' };
    const text = `Automatic rejoin is enabled, and ${await awaitPrimary(context, pair)} is the primary.`;
    return { action: 'changed', differences: [], text };
  }
  if (isDeclared && options['no-tls'] !== true && !pair.server.isTlsRequired)
    throw refused(
      `${pair.clone} does not require TLS; specify "no-tls: true", or run "systole postgresql encrypt" on the primary`,
    );
  if (primary === undefined) context.remark(`warning: ${pair.clone} has no primary, so its servers were not compared`);
  const standbys = members.filter((node) => node !== pair.self);
  const repairs =
    primary === undefined
      ? undefined
      : await planRepairs(context, await liveCib(context), report, [pair, request, standbys]);
  const differences = [
    ...(repairs?.differences ?? []),
    ...(strict === isStrict(pair)
      ? []
      : [{ option: 'strict', before: [strict ? 'no' : 'yes'], after: [strict ? 'yes' : 'no'] }]),
  ];
  if (differences.length === 0) {
    const states = standbys.map(
      (node) => `${node} is ${standbyRole(cib, seenFrom(pair, node)) ?? 'not in sync; see "systole status"'}.`,
    );
    return {
      action: 'unchanged',
      differences,
      text: `${describePrimary(pair)} ${states.join(' ')} Nothing was changed.`,
    };
  }
  if (isDryRun)
    return {
      action: 'changed',
      differences,
      text: `The command would change: ${differences.map(({ option }) => option).join(', ')}`,
    };
  if (repairs !== undefined && repairs.differences.length > 0) await repairs.run();
  // An interrupted run may have added a standby that is not ready to replace another.
  const isOnline = (node: string): boolean =>
    report.nodes.some((one) => one.name === node && one.state === 'online' && !one.standby);
  const awaited = standbys.filter(
    (node) => repairs?.added.includes(node) === true || (removed.length > 0 && isOnline(node)),
  );
  const additions = await finishStandbys(context, pair, awaited);
  const removals = removed.length === 0 ? '' : `\n${await removeStandbys(context, pair, removed, request.command)}`;
  return {
    action: 'changed',
    differences,
    text: `${describePrimary(pair)}${additions}${removals}${await applyStrictMode(context, { ...pair, nodes: members }, request)}`,
  };
}
