/** `systole redis setup`, `systole mariadb setup`, and such a database in a stack file: makes it match its options, from any member. */
import { type Configuration, isServiceProcedure } from '@systole/cib';
import { listed, SystoleError } from '@systole/kernel';
import { noSuch } from '@systole/language/text/suggest';
import type { DatabaseKind } from '@systole/procedures/database-task';
import { awaitFreeTurn } from '@systole/procedures/driven-command';
import { refused } from '@systole/procedures/run';
import { clusterMembers, type Database, databasesIn, isOn } from '@systole/services/databases/definition';
import { databaseKinds } from '@systole/services/databases/kinds';
import { databaseSettings, needNoLostChange, type Settings } from '@systole/services/definition/concurrent-edit';
import { assign } from '@systole/services/definition/draft-edits';
import { databaseSetupOptions } from '../../options/database.ts';
import { changeConfiguration, liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { needOneRelease } from '../postgresql/preflight.ts';
import type { Match } from '../service/match.ts';
import { awaitStandbys, describeServers, isInSync } from './await-standbys.ts';
import { planChange } from './existing-database.ts';
import { differencesOfNew, planNew } from './new-database.ts';
import type { SetupOptions, SetupPlan, SetupRequest } from './request.ts';

const procedureKind = 'database-setup';

export async function setup(context: Context, kind: DatabaseKind, args: readonly string[]): Promise<void> {
  const options: SetupOptions = readCommandOptions(args, databaseSetupOptions[kind]).values;
  const request = { kind, options, command: `${kind} setup`, isDeclared: false, mayInspect: true };
  const { action, text } = await matchDatabase(context, request);
  context.answer({ done: true, changed: action !== 'unchanged', text }, text);
}

/** The existing database that the options refer to. */
function select(configuration: Configuration, { kind, options: { name, ip } }: SetupRequest): Database | undefined {
  const all = databasesIn(configuration, kind);
  if (name !== undefined) return all.find((one) => one.name === name);
  if (ip !== undefined)
    return (
      all.find(({ address }) => address?.ip.split('/')[0] === ip.split('/')[0]) ?? all.find((one) => one.name === kind)
    );
  if (all.length > 1) throw new UsageError(`specify --name with one of: ${all.map((one) => one.name).join(', ')}`);
  return all[0];
}

function checkNodes(configuration: Configuration, { standby = [], 'data-from': dataFrom }: SetupOptions): void {
  const members = clusterMembers(configuration);
  if (members.length < 2) throw refused('the cluster has only one node; join a second one first');
  const unknown = [dataFrom, ...standby].find((node) => node !== undefined && !members.includes(node));
  if (unknown !== undefined) throw noSuch('member', unknown, members);
  if (standby.some((node) => node === dataFrom))
    throw new UsageError('--data-from and --standby must name different nodes');
}

async function carryOut(
  context: Context,
  { database, primary = '', setup: input }: SetupPlan,
  command: string,
): Promise<void> {
  if (input === undefined) return;
  const standbys = input.standbys.map(({ node }) => node);
  if (input.creation !== undefined)
    context.remark(
      `setting up ${databaseKinds[database.kind].title} with the data on ${primary}, and a copy on ${listed(standbys)}`,
    );
  await runDriven(context, { kind: procedureKind, node: primary, command }, input);
  if (standbys.length === 0) return;
  // The cluster has tried to start the server of a reinstalled node.
  const { failures } = await context.client.status();
  for (const node of standbys)
    if (failures.some((one) => one.resource === database.resource && one.node === node))
      await context.client.cleanUp({ resource: database.resource, node });
  await awaitStandbys(context, database, standbys);
}

/** Commits would wait until a standby has been copied. Returns a sentence about the result. */
async function setStrict(context: Context, database: Database, isStrict: boolean, command: string): Promise<string> {
  const report = await context.client.status();
  if (isStrict && !database.nodes.some((node) => isInSync(report, database, node)))
    return 'Strict mode is not on yet. Repeat this command when a standby is in sync.';
  await changeConfiguration(context, command, (draft) =>
    assign(draft, database.resource, 'parameters', 'strict', String(isStrict)),
  );
  return isStrict ? 'Strict mode is on: commits wait while there is no standby.' : 'Strict mode is off.';
}

const settingsOf = (database: Database, strict = isOn(database, 'strict')): Settings =>
  databaseSettings(database.nodes, { strict, tls: isOn(database, 'tls') });

export async function matchDatabase(context: Context, request: SetupRequest): Promise<Match> {
  const { kind, options, command, isDeclared, mayInspect } = request;
  const { isDryRun } = context.options;
  const seen = request.seen ?? (await liveCib(context)).configuration;
  // The daemons continue a setup whose command was interrupted.
  const isAwaited = (other: Parameters<typeof isServiceProcedure>[0]): boolean =>
    other.kind === procedureKind || isServiceProcedure(other);
  if (!isDryRun) await execute(context, awaitFreeTurn(startRun(context), procedureKind, { isAwaited }));
  const [cib, report] = await Promise.all([liveCib(context), context.client.status()]);
  const existing = select(cib.configuration, request);
  if (existing === undefined && options.ip === undefined)
    throw new UsageError('specify the floating IP address with --ip');
  checkNodes(cib.configuration, options);
  await needOneRelease(context);
  const preview = {
    action: 'added',
    differences: differencesOfNew(options),
    text: `The command would set up a new database at ${options.ip}.`,
  } as const;
  if (existing === undefined && isDryRun && !mayInspect) return preview;
  if (!report.quorate) throw new SystoleError('noQuorum', `setting up ${databaseKinds[kind].title} requires quorum`);
  const plan = await (existing === undefined
    ? planNew(context, cib, report, request)
    : planChange(context, cib, report, [existing, request]));
  if (existing === undefined && isDryRun) return preview;

  const { database, removed } = plan;
  const wasStrict = isOn(database, 'strict');
  const isStrict = options.strict ?? (wasStrict && !isDeclared);
  const earlier = databasesIn(seen, kind).find(({ name }) => name === database.name);
  const wanted = settingsOf(database, isStrict);
  needNoLostChange(database.name, earlier && settingsOf(earlier), existing && settingsOf(existing), wanted);
  const strictness = { option: 'strict', before: [wasStrict ? 'yes' : 'no'], after: [isStrict ? 'yes' : 'no'] };
  const differences = [...plan.differences, ...(isStrict === wasStrict || existing === undefined ? [] : [strictness])];
  if (differences.length === 0)
    return { action: 'unchanged', differences, text: `${describeServers(report, database)}\nNothing was changed.` };
  const action = existing === undefined ? 'added' : 'changed';
  if (isDryRun)
    return {
      action,
      differences,
      text: `The command would change: ${differences.map(({ option }) => option).join(', ')}`,
    };
  await carryOut(context, plan, command);
  const lines = [
    describeServers(await context.client.status(), database),
    ...removed.map((node) => `${node} is no longer a standby. Its data stays on its disk, and its unit stays masked.`),
    ...(isStrict === wasStrict ? [] : [await setStrict(context, database, isStrict, command)]),
  ];
  return { action, differences, text: lines.join('\n') };
}
