/** The PostgreSQL database that a command on this node refers to. */
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { postgresqlOptions } from '../../options/postgresql.ts';
import { liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { findPair, type Pair } from './pair.ts';

export async function localPair(context: Context, args: readonly string[]): Promise<Pair> {
  const { cluster } = readCommandOptions(args, postgresqlOptions).values;
  const [{ configuration }, { node }] = await Promise.all([liveCib(context), context.client.status()]);
  const pair = findPair(new Draft(configuration), node, cluster);
  if (pair === undefined) throw new SystoleError('notFound', `${node} has no ocf:systole:pgsql resource`);
  if (pair.isWrapper) {
    throw new SystoleError(
      'refused',
      `${pair.primitive.id} has the parameter rep_mode, which this command does not support; run "systole postgresql setup" first`,
    );
  }
  return pair;
}
