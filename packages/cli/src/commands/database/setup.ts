/** `systole postgresql setup`, `mariadb setup` and `redis setup`: `service add` for a new database, and `service set` for one that exists. */
import { type Cib, copyRecordOf, maskArguments, servicesOfConfiguration } from '@systole/cib';
import { awaitFreeTurn } from '@systole/procedures/driven-command';
import { refused } from '@systole/procedures/run';
import { databaseKinds, type DatabaseName } from '@systole/services/databases/kinds';
import { databaseOf, nodesOf } from '@systole/services/definition/database-layout';
import { commandLineOf } from '@systole/services/definition/equivalents';
import { layoutOf } from '@systole/services/definition/layout';
import { type Definition, keysOf, withOptions } from '@systole/services/definition/options';
import { isSameIp } from '@systole/services/definition/programs';
import { shellName } from '@systole/services/definition/request';
import { ruleProblems } from '@systole/services/definition/validation';
import type { ServiceCommand } from '@systole/services/planning/command';
import { type Database, databaseNamed } from '@systole/services/definition/database';
import { databaseSetupOptions } from '../../options/database.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { runService } from '../service/command.ts';
import { newService, readOptions } from '../service/request.ts';

const hasAddress = ({ definition }: Database, ip: string): boolean =>
  definition.ip?.some((one) => isSameIp(one, ip)) === true;

/** A database that was removed under its fixed name gets that name again, so that its servers are recognized. */
function defaultName(cib: Cib, kind: DatabaseName): string {
  const { service = kind, server } = databaseKinds[kind].fixedIds ?? {};
  const isFormer = server !== undefined && Object.keys(copyRecordOf(cib, server).copies).length > 0;
  return isFormer && !cib.configuration.resources.some(({ id }) => id === service) ? service : kind;
}

/** Without `--name`, the options refer to the database with their address, or to the only one of this node or of the cluster. */
function selected({ configuration }: Cib, self: string, kind: DatabaseName, given: Definition): Database | undefined {
  const { selector, selects } = databaseKinds[kind];
  const all = servicesOfConfiguration(configuration)
    .filter((service) => databaseOf(layoutOf(configuration, service)) === kind)
    .map(({ name }) => databaseNamed(configuration, name))
    .filter(({ parameters }) => selector === undefined || given[selector] === undefined || selects(given, parameters));
  const [ip] = given.ip ?? [];
  if (ip !== undefined) return all.find((one) => hasAddress(one, ip)) ?? all.find(({ name }) => name === kind);
  const own = all.filter(({ definition }) => nodesOf(definition).includes(self));
  if (own.length === 1) return own[0];
  if (all.length > 1) throw new UsageError(`specify --name with one of: ${all.map(({ name }) => name).join(', ')}`);
  return all[0];
}

export function setupCommand(
  cib: Cib,
  [self, kind]: readonly [string, DatabaseName],
  args: readonly string[],
): ServiceCommand {
  const { values } = readCommandOptions(args, databaseSetupOptions(kind));
  const given: Definition = { ...readOptions(values, args), database: kind };
  const [problem] = ruleProblems(
    given,
    keysOf(given).filter((key) => key !== 'nic'),
    { nameOf: shellName },
  );
  if (problem !== undefined) throw new UsageError(problem.text);
  const name = values.name ?? selected(cib, self, kind, given)?.name ?? defaultName(cib, kind);
  const commandLine = commandLineOf(maskArguments([kind, 'setup', ...args]));
  const service = servicesOfConfiguration(cib.configuration).find((one) => one.name === name);
  if (service === undefined || databaseOf(layoutOf(cib.configuration, service)) !== kind) {
    if (given.ip === undefined) throw new UsageError('specify the floating IP address with --ip');
    return newService(name, given, commandLine);
  }
  // The operator may mean a second database, so only `service set` moves one to another address.
  const existing = databaseNamed(cib.configuration, name);
  if (given.ip?.every((ip) => hasAddress(existing, ip)) === false)
    throw refused(
      `${name} already uses the address ${existing.definition.ip?.join(', ') ?? '(none)'}. To change it, use "systole service set"; for another database, specify --name`,
    );
  const ip = given.ip && existing.definition.ip?.map((old) => given.ip?.find((one) => isSameIp(one, old)) ?? old);
  return { verb: 'set', name, definition: withOptions(given, ip ? { ip } : {}, ['ip']), commandLine };
}

export async function setup(context: Context, kind: DatabaseName, args: readonly string[]): Promise<void> {
  // The daemons may still be finishing, or rolling back, a setup whose command was interrupted.
  if (!context.options.isDryRun) await execute(context, awaitFreeTurn(startRun(context), 'service-database', {}));
  const [cib, { node }] = await Promise.all([context.client.cib(), context.client.status()]);
  await runService(context, setupCommand(cib, [node, kind], args));
}
