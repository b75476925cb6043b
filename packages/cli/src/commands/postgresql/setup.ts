/** `systole postgresql setup`: checks this node's server, and has the daemon put it under the cluster's control. */
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { notSetUp } from '@systole/admission/lint/postgresql';
import type { StatusReport } from '@systole/api';
import { type Cib, clusterOption, diff, unconditionalValues } from '@systole/cib';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { defined, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { readValue, withValue } from '@systole/language/model/values';
import { hasRecord } from '@systole/machine/postgresql/agent-state';
import {
  describeCluster,
  disableUnit,
  editHba,
  listenEverywhere,
  readHba,
  standAloneState,
  stopUnit,
} from '@systole/machine/postgresql/debian';
import { needRoot } from '@systole/machine/postgresql/local-server';
import { accessOf } from '@systole/machine/postgresql/own-address';
import { allowRewind, provideUser, removePassword, storedPassword } from '@systole/machine/postgresql/replication-user';
import { fetchLogin } from '@systole/machine/postgresql/tasks';
import { resume } from '@systole/procedures/driven-command';
import { progressOf } from '@systole/procedures/driven-record';
import { checkPrimary, checkStandby } from '@systole/services/postgresql/checks';
import {
  admittedNetworks,
  missingRules,
  networkAccess,
  standbyRules,
  withRules,
} from '@systole/services/postgresql/hba';
import { oldestPostgresql } from '@systole/services/recipes/services';
import { isAttributeOf, type NewPrimary, type NewStandby } from '@systole/services/steps/postgresql';
import { present } from '../../host/time-zone.ts';
import { postgresqlSetupOptions } from '../../options/postgresql.ts';
import { admitLocally, overrideOf, printWarnings } from '../../shell/admission.ts';
import { changeConfiguration, commit, liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { awaitPrimary, awaitStandby, refuseIfHeldBack } from './await-role.ts';
import { refuseOtherOptions, refuseThirdNode } from './fixed-options.ts';
import {
  attributeOf,
  findPair,
  isCurrent,
  memberOf,
  type Pair,
  primaryOf,
  setAttribute,
  setDataStatus,
} from './pair.ts';
import { enforce, inspectPrimary, inspectStandby, needSameRelease } from './preflight.ts';
import { idsFor, type SetupOptions, withAutomaticRejoin, withNewPair } from './resources.ts';

const command = 'postgresql setup';

export async function setup(context: Context, args: readonly string[]): Promise<void> {
  const options = readCommandOptions(args, postgresqlSetupOptions).values;
  checkNetworks(options);
  needRoot();
  await awaitEarlierRun(context);
  const [cib, report] = await Promise.all([liveCib(context), context.client.status()]);
  const draft = new Draft(cib.configuration);
  const pair = findPair(draft, report.node, options.cluster);
  if (pair === undefined) refuseThirdNode(draft, report.node, options);
  const isPrimary =
    pair !== undefined && ['LATEST', 'FORCED'].includes(attributeOf(draft, pair, pair.self, 'data-status') ?? '');
  if (pair !== undefined) {
    refuseOtherOptions(draft, pair, isPrimary ? pair.peer : pair.self, options);
    if (!isPrimary || primaryOf(report, pair) === undefined) refuseIfHeldBack(report, draft, pair, pair.self);
    refuseToRemoveRules(pair, options);
  }
  if (pair?.isWrapper === true && (options.allow ?? options.strict) !== undefined)
    throw new UsageError('enable automatic rejoin first, by running this command without --allow and --strict');
  const text = await (pair === undefined
    ? createPair(context, cib, report, options)
    : pair.isWrapper
      ? enableRejoin(context, cib, report, pair)
      : isPrimary
        ? repairPrimary(context, pair, options)
        : addStandby(context, cib, pair, options));
  context.answer({ done: true, node: report.node, text }, text);
}

/** The daemon continues a setup whose command was interrupted. */
async function awaitEarlierRun(context: Context): Promise<void> {
  const { procedure, node } = await context.client.status();
  const isOwn = procedure?.command === command && procedure.node === node;
  if (isOwn && progressOf(procedure)?.hasEnded !== true) await execute(context, resume(startRun(context), procedure));
}

function checkNetworks({ allow = [] }: SetupOptions): void {
  for (const network of allow) {
    const [, address = '', prefix] = /^(.+)\/(\d+)$/.exec(network) ?? [];
    const isNetwork = isIP(address) !== 0 && Number(prefix) <= (isIP(address) === 4 ? 32 : 128);
    if (!isNetwork && network !== 'samenet' && (network !== 'none' || allow.length > 1))
      throw new UsageError(`--allow takes networks such as 10.0.0.0/24, samenet, or only none; found "${network}"`);
  }
}

const networksOf = ({ allow }: SetupOptions): readonly string[] | undefined => allow?.filter((one) => one !== 'none');

function announceRules(context: Context, rules: readonly string[]): void {
  for (const rule of rules) {
    const [type, databases, users, network] = rule.split(' ');
    const from = network === 'samenet' ? 'directly connected networks' : network;
    const how = type === 'hostssl' ? 'over TLS only' : 'also unencrypted ones';
    if (databases === 'all' && users === 'all')
      context.remark(
        `the server now accepts password logins from ${from}, ${how}, except the superuser's; see pg_hba.conf`,
      );
  }
}

/** Applies `--allow` to a server that the cluster already runs. */
function allowClients(context: Context, { server, peer }: Pair, options: SetupOptions): void {
  const networks = networksOf(options);
  if (networks === undefined) return;
  const rules = missingRules(readHba(server), { ...accessOf(server), user: undefined, networks });
  editHba(server, (text) => withRules(text, rules));
  announceRules(context, rules);
  if (rules.length > 0) context.remark(`pg_hba.conf must be the same on ${peer}; run "systole ${command}" there too`);
}

/** Commits would wait until the standby has been copied, so until then the request is only recorded. */
async function applyStrictMode(context: Context, pair: Pair, { strict }: SetupOptions): Promise<string> {
  const { primitive, self, peer } = pair;
  const before = new Draft((await context.client.cib()).configuration);
  const isRequested = [self, peer].some((node) => attributeOf(before, pair, node, 'setup-strict') !== undefined);
  if (strict !== true && !isRequested) return '';
  const isRedundant = isCurrent(before, pair, self) && isCurrent(before, pair, peer);
  if (isRedundant || !isRequested)
    await changeConfiguration(context, command, (draft) => {
      setAttribute(draft, pair, self, 'setup-strict', isRedundant ? undefined : 'true');
      setAttribute(draft, pair, peer, 'setup-strict');
      if (isRedundant) draft.update(withValue(draft.need(primitive.id), 'parameters', 'strict_sync', 'true'));
    });
  return isRedundant
    ? '\nStrict mode is on: commits wait while there is no standby.'
    : `\nStrict mode is not on yet. "systole ${command}" enables it once the standby is synchronous.`;
}

/** Removing a rule could lock out clients, so that is left to the operator. */
function refuseToRemoveRules({ server }: Pair, { allow }: SetupOptions): void {
  const admitted = allow?.includes('none') === true ? admittedNetworks(readHba(server)) : [];
  if (admitted.length > 0)
    throw new SystoleError(
      'refused',
      `pg_hba.conf already admits clients from ${admitted.join(', ')}, and --allow removes no rule; edit the file on both nodes, and reload`,
    );
}

function describePrimary({ self, peer, primitive }: Pair, hasStandby: boolean): string {
  const next = hasStandby ? '' : `\nNext, run "systole postgresql setup" on ${peer}.`;
  return `${self} is the primary, at ${readValue(primitive, 'parameters', 'master_ip')}.${next}`;
}

async function createPair(context: Context, cib: Cib, report: StatusReport, options: SetupOptions): Promise<string> {
  const self = report.node;
  const draft = withNewPair(new Draft(cib.configuration), self, options, describeCluster(options.cluster));
  const pair = findPair(draft, self, options.cluster);
  if (pair === undefined) throw new Error('the recipe has created no PostgreSQL resource');
  const { server, peer } = pair;
  if (isCurrent(draft, pair, peer) && attributeOf(draft, pair, self, 'data-status') !== 'LATEST')
    throw new SystoleError('refused', `${peer} was the last primary, so run this command there first`);
  if (report.nodes.some(({ name, state }) => name === peer && state === 'online')) await needSameRelease(context, pair);
  refuseUnlessItWouldStart({ ...cib, configuration: draft.finish() }, pair);
  if (!clusterOption(cib.configuration, 'fencing-enabled'))
    context.remark('warning: fencing is disabled, so a split brain can leave two primaries');

  const own = readHba(server);
  const rules = missingRules(own, { ...accessOf(server), user: server.user, networks: networksOf(options) });
  const facts = inspectPrimary(server, withRules(own, rules));
  enforce(context, self, checkPrimary(facts));
  setDataStatus(draft, pair, self, 'FORCED');
  setDataStatus(draft, pair, peer, 'DISCONNECT');
  if (options.strict === true) setAttribute(draft, pair, self, 'setup-strict', 'true');
  const after = { ...cib, configuration: draft.finish() };
  // The daemon would refuse the same, but only after the server has been stopped.
  printWarnings(context, await admitLocally(cib, after, overrideOf(context)));

  const [clone, resource, address] = idsFor(options);
  const existing = unconditionalValues(cib.configuration.options);
  const input: NewPrimary = {
    server: {
      ...memberOf(pair),
      before: { ...standAloneState(server), hasAgentState: hasRecord(resource) },
      rules,
      hasRole: facts.hasRole,
      ...defined({ standbyNames: facts.standbyNames ?? undefined }),
    },
    clone,
    address,
    change: diff(cib, after),
    properties: [...unconditionalValues(after.configuration.options).keys()].filter((name) => !existing.has(name)),
    attributes: Object.fromEntries(
      cib.configuration.nodes.map(({ name, attributes }) => [
        name,
        Object.fromEntries([...unconditionalValues(attributes)].filter(([key]) => isAttributeOf(resource, key))),
      ]),
    ),
  };
  await runDriven(context, { kind: 'postgresql-primary', node: self, command }, input);
  if (facts.opensAddresses) context.remark("the server now listens on all addresses (listen_addresses = '*')");
  announceRules(context, rules);
  return `${describePrimary(pair, false)}${await applyStrictMode(context, pair, options)}`;
}

/** The server is stopped only if the cluster will start it again. */
function refuseUnlessItWouldStart(after: Cib, { primitive, self }: Pair): void {
  // With a promotion score from an earlier attempt, the plan lists the start as a promotion.
  const isStarted = plannedChanges(after, present()).some(
    ({ change, rsc, to }) =>
      (change === 'start' || change === 'promote') && rsc?.split(':')[0] === primitive.id && to === self,
  );
  if (!isStarted) {
    throw new SystoleError(
      'refused',
      `the cluster would not start PostgreSQL on ${self}, so nothing was changed. It needs quorum and a fence device, ` +
        'and the node must not be in standby or maintenance mode; see "systole status".',
    );
  }
}

async function repairPrimary(context: Context, pair: Pair, options: SetupOptions): Promise<string> {
  disableUnit(pair.server);
  await awaitPrimary(context, pair);
  provideUser(pair.server);
  allowClients(context, pair, options);
  const hasStandby = isCurrent(new Draft((await context.client.cib()).configuration), pair, pair.peer);
  return `${describePrimary(pair, hasStandby)}${await applyStrictMode(context, pair, options)}`;
}

async function addStandby(context: Context, cib: Cib, pair: Pair, options: SetupOptions): Promise<string> {
  const { server, self, peer, primitive } = pair;
  if (!existsSync(server.config) || !existsSync(server.bin))
    throw new SystoleError(
      'notFound',
      `${existsSync(server.bin) ? server.config : server.bin} does not exist; install the same PostgreSQL version as on ${peer}`,
    );
  const draft = new Draft(cib.configuration);
  const ban = notSetUp(pair.clone, self);
  const isBanned = draft.find(ban) !== undefined;
  const needsCopy = !hasRecord(primitive.id) && attributeOf(draft, pair, self, 'data-status') === 'DISCONNECT';
  const isNew = isBanned || needsCopy;
  const own = readHba(server);
  const state = standAloneState(server);
  const primaryHba = (await obtainLogin(context, pair, isNew)) ?? own;
  const hba = standbyRules(own, primaryHba, { ...accessOf(server), user: isNew ? server.user : undefined });
  if (isBanned) draft.remove([ban]);
  if (needsCopy) setDataStatus(draft, pair, self, 'REJOIN');
  const after = { ...cib, configuration: draft.finish() };

  if (isNew) {
    const hasSameRules = networkAccess(hba) === networkAccess(primaryHba);
    try {
      enforce(context, self, checkStandby({ ...inspectStandby(server, needsCopy), primary: peer, hasSameRules }));
    } catch (error) {
      if (!state.hasPassword) removePassword(server);
      throw error;
    }
    // Without the ban, a running server may be the cluster's, which only the cluster may stop.
    const before = { ...state, isRunning: isBanned && state.isRunning, hasAgentState: hasRecord(primitive.id) };
    const input: NewStandby = {
      server: { ...memberOf(pair), before, startedAt: Date.now() },
      change: diff(cib, after),
    };
    await runDriven(context, { kind: 'postgresql-standby', node: self, command }, input);
    if (hba !== own) context.remark(`pg_hba.conf now has the rules of ${peer}`);
  } else {
    editHba(server, () => hba);
    listenEverywhere(server);
    stopUnit(server);
    disableUnit(server);
    if (diff(cib, after).edits.length > 0) await commit(context, command, cib, after);
  }
  allowClients(context, pair, options);
  return `${await awaitStandby(context, pair)}${await applyStrictMode(context, pair, options)}`;
}

/** Stores the replication password on this node. @returns the other node's `pg_hba.conf`, if it is available. */
async function obtainLogin(context: Context, pair: Pair, isNew: boolean): Promise<string | undefined> {
  const { server, peer } = pair;
  const login = await fetchLogin(context.client, server, memberOf(pair)).catch((error: unknown) => {
    if (isNew || !(error instanceof SystoleError) || storedPassword(server) === undefined) throw error;
    context.remark(`warning: keeping this node's replication password: ${error.message}`);
    return undefined;
  });
  if (storedPassword(server) === undefined)
    throw new SystoleError('refused', `the replication password is unknown; run this command on ${peer} first`);
  return login?.hba;
}

async function enableRejoin(context: Context, cib: Cib, report: StatusReport, pair: Pair): Promise<string> {
  const { self, peer, primitive } = pair;
  const draft = new Draft(cib.configuration);
  const version = readFileSync(join(pair.server.data, 'PG_VERSION'), 'utf8').trim();
  if (Number(version) < oldestPostgresql)
    throw new SystoleError(
      'refused',
      `automatic rejoin requires PostgreSQL ${oldestPostgresql} or later, not ${version}`,
    );
  if (primaryOf(report, pair) !== self || !isCurrent(draft, pair, peer))
    throw new SystoleError('refused', 'run this command on the primary, while its standby is synchronous');
  await needSameRelease(context, pair);
  if (!(await context.confirm(`Enabling automatic rejoin restarts ${primitive.id} on both nodes. Continue?`)))
    return 'Nothing was changed.';
  allowRewind(pair.server);
  await commit(context, command, cib, { ...cib, configuration: withAutomaticRejoin(draft, pair).finish() });
  return `Automatic rejoin is enabled, and ${await awaitPrimary(context, pair)} is the primary.`;
}
