/** `systole postgresql setup`: puts this node's server under the cluster's control. Every step can be repeated. */
import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { type Cib, clusterOption } from '@systole/cib';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { readValue } from '@systole/language/model/values';
import { postgresqlSetupOptions } from '../../options/postgresql.ts';
import { oldestPostgresql } from '../../recipes/services.ts';
import { changeConfiguration, commit, liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { present } from '../../host/time-zone.ts';
import { awaitPrimary, awaitStandby } from './await-role.ts';
import { allowConnections, describeCluster, disableUnit, stopUnit } from './debian.ts';
import { contentsOf, hasDatabase, isRunning, needRoot, query, start, stop, whileRunning } from './local-server.ts';
import { attributeOf, findPair, isCurrent, type Pair, primaryOf, setAttribute, setDataStatus } from './pair.ts';
import { allowRewind, provideUser, storedPassword, storePassword } from './replication-user.ts';
import { notSetUp, type SetupOptions, withAutomaticRejoin, withNewPair } from './resources.ts';

const command = 'postgresql setup';

export async function setup(context: Context, args: readonly string[]): Promise<void> {
  const options = readCommandOptions(args, postgresqlSetupOptions).values;
  needRoot();
  const [cib, report] = await Promise.all([liveCib(context), context.client.status()]);
  const draft = new Draft(cib.configuration);
  const pair = findPair(draft, report.node, options.cluster);
  if (pair !== undefined) refuseOtherAddress(pair, options);
  const text = await (pair === undefined
    ? createPair(context, cib, report.node, options)
    : pair.isWrapper
      ? enableRejoin(context, cib, report, pair)
      : ['LATEST', 'FORCED'].includes(attributeOf(draft, pair, pair.self, 'data-status') ?? '')
        ? repairPrimary(context, pair)
        : addStandby(context, draft, pair));
  context.answer({ done: true, node: report.node, text }, text);
}

function refuseOtherAddress({ primitive }: Pair, { ip }: SetupOptions): void {
  const address = readValue(primitive, 'parameters', 'master_ip');
  if (ip !== undefined && ip.split('/')[0] !== address)
    throw new SystoleError('refused', `${primitive.id} already uses the address ${address}; omit --ip`);
}

function describePrimary({ self, peer, primitive }: Pair, hasStandby: boolean): string {
  const next = hasStandby ? '' : `\nNext, run "systole postgresql setup" on ${peer}.`;
  return `${self} is the primary, at ${readValue(primitive, 'parameters', 'master_ip')}.${next}`;
}

async function createPair(context: Context, cib: Cib, self: string, options: SetupOptions): Promise<string> {
  const draft = withNewPair(new Draft(cib.configuration), self, options, describeCluster(options.cluster));
  const pair = findPair(draft, self, options.cluster);
  if (pair === undefined) throw new Error('the recipe has created no PostgreSQL resource');
  const { server, peer } = pair;
  if (isCurrent(draft, pair, peer) && attributeOf(draft, pair, self, 'data-status') !== 'LATEST')
    throw new SystoleError('refused', `${peer} was the last primary, so run this command there first`);
  refuseUnlessItWouldStart({ ...cib, configuration: draft.finish() }, pair);
  if (!clusterOption(cib.configuration, 'fencing-enabled'))
    context.remark('warning: fencing is disabled, so a split brain can leave two primaries');

  whileRunning(server, () => {
    if (query(server, 'SELECT pg_is_in_recovery()') === 't')
      throw new SystoleError('refused', `the server on ${self} is a standby; run this command on its primary first`);
    provideUser(server, pair.user);
  });
  allowConnections(server, pair.user);
  context.remark('the server now accepts password logins from directly connected networks; see pg_hba.conf');
  setDataStatus(draft, pair, self, 'FORCED');
  setDataStatus(draft, pair, peer, 'DISCONNECT');

  const wasRunning = isRunning(server);
  stopUnit(server);
  stop(server);
  try {
    await commit(context, command, cib, { ...cib, configuration: draft.finish() });
  } catch (error) {
    if (wasRunning) start(server);
    throw error;
  }
  disableUnit(server);
  await awaitPrimary(context, pair);
  return describePrimary(pair, false);
}

/** The server is stopped only if the cluster will start it again. */
function refuseUnlessItWouldStart(after: Cib, { primitive, self }: Pair): void {
  const isStarted = plannedChanges(after, present()).some(
    ({ change, rsc, to }) => change === 'start' && rsc?.split(':')[0] === primitive.id && to === self,
  );
  if (!isStarted) {
    throw new SystoleError(
      'refused',
      `the cluster would not start PostgreSQL on ${self}, so nothing was changed. It needs quorum and a fence device, ` +
        'and the node must not be in standby or maintenance mode; see "systole status".',
    );
  }
}

async function repairPrimary(context: Context, pair: Pair): Promise<string> {
  disableUnit(pair.server);
  await awaitPrimary(context, pair);
  provideUser(pair.server, pair.user);
  const hasStandby = isCurrent(new Draft((await context.client.cib()).configuration), pair, pair.peer);
  return describePrimary(pair, hasStandby);
}

async function addStandby(context: Context, before: Draft, pair: Pair): Promise<string> {
  const { server, self, peer, user } = pair;
  const ban = notSetUp(pair.clone, self);
  if (!existsSync(server.config))
    throw new SystoleError(
      'notFound',
      `${server.config} does not exist; install the same PostgreSQL version as on ${peer}`,
    );
  // Release 0.6.0 passed the password in a node attribute.
  const password =
    attributeOf(before, pair, self, 'setup-password') ??
    (await context.client.fetchReplicationLogin({ resource: pair.primitive.id, node: peer })).password ??
    storedPassword(server, user);
  if (password === undefined)
    throw new SystoleError('refused', `the replication password is unknown; run this command on ${peer} first`);
  // The agent keeps this record on every node that has been part of the pair.
  const hasRecord =
    lstatSync(`/var/lib/pgsql/systole-${pair.primitive.id}/record`, { throwIfNoEntry: false }) !== undefined;
  const needsCopy = !hasRecord && attributeOf(before, pair, self, 'data-status') === 'DISCONNECT';
  if (needsCopy) refuseUnlessUnused(pair);

  storePassword(server, user, password);
  allowConnections(server, user);
  stopUnit(server);
  if (before.find(ban) !== undefined) stop(server);
  disableUnit(server);
  await changeConfiguration(context, command, (draft) => {
    if (draft.find(ban) !== undefined) draft.remove([ban]);
    if (needsCopy) setDataStatus(draft, pair, self, 'REJOIN');
    setAttribute(draft, pair, self, 'setup-password');
  });
  return await awaitStandby(context, pair);
}

function refuseUnlessUnused({ server, self, peer }: Pair): void {
  const contents = hasDatabase(server) ? whileRunning(server, () => contentsOf(server)) : [];
  if (contents.length === 0) return;
  throw new SystoleError(
    'refused',
    `PostgreSQL on ${self} contains ${contents.slice(0, 3).join(', ')}${contents.length > 3 ? ' and more' : ''}, which a copy ` +
      `from ${peer} would destroy. Nothing was changed. To continue, stop that server, move ${server.data} away, and repeat this command.`,
  );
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
  const { parts } = await context.client.gather('likeness');
  const [own, other] = [self, peer].map((name) => parts.find(({ node }) => node === name)?.likeness?.['systole']);
  if (own !== other) throw new SystoleError('refused', `upgrade Systole on ${peer} first; see "systole cluster diff"`);
  if (!(await context.confirm(`Enabling automatic rejoin restarts ${primitive.id} on both nodes. Continue?`)))
    return 'Nothing was changed.';
  allowRewind(pair.server, pair.user);
  await commit(context, command, cib, { ...cib, configuration: withAutomaticRejoin(draft, pair).finish() });
  return `Automatic rejoin is enabled, and ${await awaitPrimary(context, pair)} is the primary.`;
}
