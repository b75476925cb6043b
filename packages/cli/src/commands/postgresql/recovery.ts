/** The PostgreSQL database that a command on this node refers to. */
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { needRoot } from '@systole/machine/postgresql/local-server';
import { postgresqlOptions } from '../../options/postgresql.ts';
import { liveCib } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { findPair, type Pair } from './pair.ts';

interface Situation {
  readonly cib: Cib;
  readonly report: StatusReport;
  readonly draft: Draft;
  readonly pair: Pair;
}

export async function readPair(context: Context, args: readonly string[]): Promise<Situation> {
  const { cluster } = readCommandOptions(args, postgresqlOptions).values;
  const [cib, report] = await Promise.all([liveCib(context), context.client.status()]);
  const draft = new Draft(cib.configuration);
  const pair = findPair(draft, report.node, cluster);
  if (pair === undefined) throw new SystoleError('notFound', `${report.node} has no ocf:systole:pgsql resource`);
  if (pair.isWrapper) {
    throw new SystoleError(
      'refused',
      `${pair.primitive.id} has the parameter rep_mode, which this command does not support; run "systole postgresql setup" first`,
    );
  }
  needRoot();
  return { cib, report, draft, pair };
}
