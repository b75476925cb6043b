/** Finds what an existing pair lacks, such as its standby or a rule for clients, and has the daemons supply it. */
import { notSetUp } from '@systole/admission/lint/postgresql';
import type { StatusReport } from '@systole/api';
import { type Cib, diff } from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import type { PostgresqlAnswers } from '@systole/procedures/task';
import { admittedNetworks } from '@systole/services/postgresql/hba';
import { oldestPostgresql } from '@systole/services/recipes/services';
import type { PairConversion, PairRepair } from '@systole/services/steps/postgresql';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { UsageError } from '../../shell/failure.ts';
import { awaitPrimary, refuseIfHeldBack } from './await-role.ts';
import { announceRules, planStandby, type SetupRequest } from './new-pair.ts';
import { attributeOf, isCurrent, memberOf, type Pair, primaryOf, seenFrom } from './pair.ts';
import { askServer } from './preflight.ts';
import { networksOf, withAutomaticRejoin } from './resources.ts';

type Member = PostgresqlAnswers['member'];

export interface Repairs {
  /** What they change, as the option of the setup and its value before and after. */
  readonly differences: readonly {
    readonly option: string;
    readonly before: readonly string[];
    readonly after: readonly string[];
  }[];
  readonly addsStandby: boolean;
  readonly run: () => Promise<void>;
}

async function askPrimary(context: Context, pair: Pair, { options }: SetupRequest) {
  const { primary, ...member } = await askServer(context, 'member', pair, networksOf(options));
  if (primary === undefined) throw refused(`${pair.self} is no longer the primary; see "systole status"`);
  return { ...member, ...primary };
}

const isUnprepared = ({ isDisabled, hasPassword }: Member): boolean => !isDisabled || !hasPassword;

/** @param pair As seen from its running primary. */
export async function planRepairs(
  context: Context,
  cib: Cib,
  report: StatusReport,
  [pair, request]: readonly [Pair, SetupRequest],
): Promise<Repairs> {
  const { options, command, isDeclared } = request;
  const draft = new Draft(cib.configuration);
  const other = seenFrom(pair, pair.peer);
  const isBanned = draft.find(notSetUp(pair.clone, other.self)) !== undefined;
  const isOnline = report.nodes.some(({ name, state }) => name === other.self && state === 'online');
  const [primary, standby] = await Promise.all([
    askPrimary(context, pair, request),
    isOnline || isBanned ? askServer(context, 'member', other, networksOf(options)) : undefined,
  ]);
  const admitted = admittedNetworks(primary.hba);
  // Removing a rule could lock out clients, so that is left to the operator.
  if (options.allow?.includes('none') === true && admitted.length > 0)
    throw refused(
      `pg_hba.conf already admits clients from ${admitted.join(', ')}, and --allow removes no rule; edit the file on both nodes, and reload`,
    );
  const addsStandby =
    isBanned || (standby?.hasRecord === false && attributeOf(draft, pair, other.self, 'data-status') === 'DISCONNECT');
  if (addsStandby) refuseIfHeldBack(report, draft, pair, other.self);
  const addsRules = primary.rules.length > 0 || (!addsStandby && (standby?.rules.length ?? 0) > 0);
  // A file must match a pair that the operator's own tools have prepared, and one that is recovering from a fault.
  const isBroken =
    !isDeclared &&
    (isUnprepared(primary) ||
      !primary.isListening ||
      (!addsStandby && standby !== undefined && (isUnprepared(standby) || !standby.canReplicate)));
  const differences = [
    ...(addsStandby ? [{ option: 'standby', before: [], after: [other.self] }] : []),
    ...(addsRules
      ? [{ option: 'allow', before: admitted, after: [...new Set([...admitted, ...(options.allow ?? [])])] }]
      : []),
    ...(isBroken ? [{ option: 'replication', before: ['not set up'], after: ['set up'] }] : []),
  ];
  const run = async (): Promise<void> => {
    const second = addsStandby ? await planStandby(context, cib, other, primary.source) : undefined;
    const repair: PairRepair = {
      servers: [
        { node: pair.self, input: { ...memberOf(pair), rules: primary.rules } },
        ...(standby === undefined || addsStandby ? [] : [{ node: other.self, input: memberOf(other) }]),
      ],
      ...(primary.isListening ? {} : { restarts: pair.clone }),
    };
    if (!primary.isListening)
      context.remark(`restarting ${pair.clone}, which does not listen on ${pair.server.address} yet`);
    await runDriven(context, { kind: 'postgresql-repair', node: pair.self, command }, repair);
    if (!primary.isListening) await awaitPrimary(context, pair);
    announceRules(context, primary.rules);
    if (standby === undefined && addsRules)
      context.remark(
        `warning: ${other.self} is offline; when it returns, repeat this command to update its pg_hba.conf`,
      );
    if (second !== undefined)
      await runDriven(context, { kind: 'postgresql-standby', node: other.self, command }, second);
  };
  return { differences, addsStandby, run };
}

/** Converts a pair with the parameter `rep_mode`. @returns whether the operator has agreed. */
export async function enableRejoin(
  context: Context,
  report: StatusReport,
  pair: Pair,
  request: SetupRequest,
): Promise<boolean> {
  const { options, command } = request;
  if ((options.allow ?? options.strict) !== undefined)
    throw new UsageError('enable automatic rejoin first, by running this command without --allow and --strict');
  const cib = await liveCib(context);
  const draft = new Draft(cib.configuration);
  if (primaryOf(report, pair) !== pair.self || !isCurrent(draft, pair, pair.peer))
    throw refused(`${pair.clone} needs a primary and a synchronous standby first; see "systole status"`);
  const { version } = await askPrimary(context, pair, request);
  if (version < oldestPostgresql)
    throw refused(`automatic rejoin requires PostgreSQL ${oldestPostgresql} or later, not ${version}`);
  if (!(await context.confirm(`Enabling automatic rejoin restarts ${pair.primitive.id} on both nodes. Continue?`)))
    return false;
  const change = diff(cib, { ...cib, configuration: withAutomaticRejoin(draft, pair).finish() });
  const input: PairConversion = { ...memberOf(pair), primary: pair.self, change };
  await runDriven(context, { kind: 'postgresql-convert', node: pair.self, command }, input);
  return true;
}
