/** `systole postgresql setup` for a pair with the parameter `rep_mode`: enables automatic rejoin, which makes it a database service. */
import { diff, recordInConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import { currentCopies } from '@systole/ra/copy-record';
import { oldestPostgresql } from '@systole/services/databases/kinds';
import { primaryOf } from '@systole/services/definition/database-servers';
import { versionOn } from '@systole/services/planning/database-setup-postgresql';
import { withAutomaticRejoin } from '@systole/services/definition/database-conversion';
import type { PairConversion } from '@systole/services/steps/postgresql';
import { databaseSetupOptions } from '../../options/database.ts';
import { liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { UsageError } from '../../shell/failure.ts';
import { execute } from '../../shell/procedure.ts';
import { until } from '../../shell/until.ts';
import { setup } from '../database/setup.ts';
import { readOptions } from '../service/request.ts';
import { memberOf, type Pair, pairsIn } from './pair.ts';

const promotionTimeoutMs = 180_000;

async function convert(context: Context, pair: Pair): Promise<void> {
  const [cib, status] = await Promise.all([liveCib(context), context.client.status()]);
  const [{ clone }, { resource, parameters, peer }] = [pair, memberOf(pair)];
  const primary = primaryOf(status, resource);
  if (
    primary === undefined ||
    currentCopies(recordInConfiguration(cib.configuration, resource)).every((node) => node === primary)
  )
    throw refused(`${clone} needs a primary and a synchronous standby first; see "systole status"`);
  const version = await execute(
    context,
    versionOn({ random: () => crypto.randomUUID() }, { resource, parameters }, primary),
  );
  if (version < oldestPostgresql)
    throw refused(`automatic rejoin requires PostgreSQL ${oldestPostgresql} or later, not ${version}`);
  const question = `Enabling automatic rejoin restarts ${resource} on both nodes. Continue?`;
  if (context.options.isDryRun || !(await context.confirm(question)))
    return context.answer({ done: true, changed: false }, 'Nothing was changed.');
  const change = diff(cib, { ...cib, configuration: withAutomaticRejoin(cib.configuration, clone, resource) });
  const input: PairConversion = { resource, parameters, peer, primary, change };
  await runDriven(context, { kind: 'postgresql-convert', node: primary, command: 'postgresql setup' }, input);
  const wait = {
    what: 'PostgreSQL to be promoted',
    timeoutMs: promotionTimeoutMs,
    pollMs: 300,
    terminal: context.terminal,
  };
  const { epoch } = (await context.client.cib()).version;
  const promoted = await until(wait, async () => {
    const now = await context.client.status();
    const isSettled = now.transition.state === 'idle' && Number(now.cibVersion.split('.')[1]) >= epoch;
    return isSettled && (primaryOf(now, resource) ?? false);
  });
  if (promoted === undefined)
    throw new SystoleError('timedOut', 'PostgreSQL has not been promoted; see "systole status"');
  context.answer({ done: true, changed: true }, `Automatic rejoin is enabled, and ${promoted} is the primary.`);
}

export async function convertOrSetUp(context: Context, args: readonly string[]): Promise<void> {
  const { values } = readCommandOptions(args, databaseSetupOptions('postgresql'));
  const { cluster, ip, ...others } = readOptions(values, args);
  const pair = pairsIn(new Draft((await context.client.cib()).configuration), cluster).find(
    ({ isWrapper, clone, server }) =>
      isWrapper && (values.name ?? clone) === clone && (ip?.[0]?.split('/')[0] ?? server.address) === server.address,
  );
  if (pair === undefined) return await setup(context, 'postgresql', args);
  if (Object.keys(others).length > 0)
    throw new UsageError('enable automatic rejoin first, by running this command without other options');
  await convert(context, pair);
}
