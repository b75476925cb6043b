/** `systole cluster add`, `replace`, `remove` and `cancel`: parses the arguments, runs the procedure and prints the result. */
import { describeProcedure } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { cancel as cancelProcedure } from '@systole/procedures/cancel';
import {
  changeMember,
  claimOf,
  type MemberPlan,
  type MemberRequest,
  planMemberChange,
  twoNodeMode,
} from '@systole/procedures/members';
import { noNode } from '@systole/language/edits/operation';
import { addOptions, drainOptions, replaceOptions } from '../../options/members.ts';
import { changeConfiguration } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { clusterSettings, execute, startRun } from '../../shell/procedure.ts';
import { warnOfLowerResilience } from '../../shell/resilience.ts';
import { needNoKills } from '../../shell/kills.ts';
import { waitIfAsked } from '../../shell/wait.ts';
import { remainingSteps } from './cluster-settings.ts';
import { confirmFenceDevices } from './fence-confirmation.ts';
import { bothNeededStep, checkNodeName, stepsAfterRemoval, stepsToJoin } from './member-steps.ts';
import { procedureToCancel } from './procedure-to-cancel.ts';

const optionsOf = { add: addOptions, replace: replaceOptions, remove: drainOptions };

function readRequest(
  kind: MemberRequest['kind'],
  args: readonly string[],
): MemberRequest & { readonly trustsDevices: boolean } {
  const table: readonly (typeof replaceOptions)[number][] = optionsOf[kind];
  const { values, positionals } = readCommandOptions(args, table, { allowPositionals: true });
  const [node, ...addresses] = positionals;
  if (node === undefined) throw new UsageError('missing argument NODE');
  return {
    kind,
    node,
    addresses,
    mayDrain: values.drain === true,
    trustsDevices: values['trust-fence-devices'] === true,
  };
}

export const add = (context: Context, args: readonly string[]): Promise<void> => prepareJoin(context, 'add', args);

export const replace = (context: Context, args: readonly string[]): Promise<void> =>
  prepareJoin(context, 'replace', args);

async function prepareJoin(context: Context, kind: 'add' | 'replace', args: readonly string[]): Promise<void> {
  const { trustsDevices, ...request } = readRequest(kind, args);
  const { node, addresses } = request;
  const isReplacement = kind === 'replace';
  checkNodeName(node);
  const { links } = await clusterSettings(context);
  if (addresses.length > 0 && addresses.length !== links.length)
    throw new UsageError(`expected one address per link (${links.length}), found ${addresses.length}`);

  const run = startRun(context);
  const plan = await execute(context, planMemberChange(run, request));
  if (!trustsDevices) await confirmFenceDevices(context, node, claimOf(request).command);
  if (plan.drain !== undefined) await warnOfLowerResilience(context, { stoppedNode: node });
  if (!(await agreesToDrain(context, node, plan, 'prepare for its replacement'))) return;
  if (context.options.isDryRun) {
    const action = isReplacement
      ? `put ${node} in standby and prepare for its replacement`
      : `add ${node} in standby${plan.enablesTwoNode ? ' and enable two-node mode' : ''}`;
    const facts = { change: plan.change, isDryRun: true };
    return context.answer(facts, `would ${action}; all members have checked the change`);
  }
  const { pair, enablesTwoNode } = await execute(context, changeMember(run, request));
  await waitIfAsked(context);
  const [{ configuration }, settings] = await Promise.all([context.client.cib(), clusterSettings(context)]);
  const steps = stepsToJoin({ node, settings, configuration, pair }, addresses, isReplacement);
  const result = isReplacement
    ? `${node} is offline and in standby. A new machine can now join under its name.`
    : `Added ${node} in standby. Its vote counts once it has joined.${enablesTwoNode ? ' Two-node mode is enabled.' : ''}`;
  const text = `${result}${remainingSteps(steps)}`;
  needNoKills(run.killed, text);
  context.answer({ node, nextSteps: steps }, text);
}

export async function remove(context: Context, args: readonly string[]): Promise<void> {
  const request = readRequest('remove', args);
  const {
    node,
    addresses: [extra],
  } = request;
  if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`);
  const deleteEntry = (): Promise<unknown> =>
    changeConfiguration(context, `node delete ${node}`, (draft) => {
      if (!draft.nodeNames.includes(node)) throw noNode(node, draft.nodeNames);
      draft.removeNode(node);
    });
  // A remote node, or a node of a shadow copy, has only its entry in the configuration.
  const row = (await context.client.status()).nodes.find(({ name }) => name === node);
  const entry = (await context.client.cib()).configuration.nodes.find(({ name }) => name === node);
  if (context.copy !== undefined || (row?.kind ?? entry?.type ?? 'member') !== 'member') {
    if (row?.state === 'online') throw new SystoleError('refused', `${node} is still online; stop it first`);
    return void (await deleteEntry());
  }

  const run = startRun(context);
  const plan = await execute(context, planMemberChange(run, request));
  const quorum = { votes: { [node]: 0 }, ...(plan.enablesTwoNode ? twoNodeMode.settings : {}) };
  if (plan.drain !== undefined) await warnOfLowerResilience(context, { stoppedNode: node, quorum });
  if (!(await agreesToDrain(context, node, plan, 'remove it'))) return;
  if (context.options.isDryRun) {
    await deleteEntry();
    if (plan.pair !== undefined)
      context.remark(plan.pair === 'twoNodeMode' ? 'two-node mode would apply' : bothNeededStep);
    return;
  }
  const { pair } = await execute(context, changeMember(run, request));
  await waitIfAsked(context);
  const [{ configuration }, settings] = await Promise.all([context.client.cib(), clusterSettings(context)]);
  const steps = stepsAfterRemoval({ node, settings, configuration, pair });
  const mode = pair === 'twoNodeMode' ? ' Two nodes remain, so two-node mode is enabled.' : '';
  const facts = { done: true, version: run.version, node, nextSteps: steps };
  const text = `Removed ${node}.${mode}${remainingSteps(steps)}`;
  needNoKills(run.killed, text);
  context.answer(facts, text);
}

/**
 * @param then What the command does afterwards, as the rest of a sentence that starts with "would".
 * @returns false if the user declined, or for a dry run, whose result has then been printed.
 */
async function agreesToDrain(context: Context, node: string, { drain }: MemberPlan, then: string): Promise<boolean> {
  if (drain === undefined) return true;
  const { resources, needsVote } = drain;
  const plan = [
    resources.length === 0 ? `put ${node} in standby` : `move ${resources.join(', ')} off ${node}`,
    ...(needsVote ? ['take away its vote'] : []),
    `stop its daemon, and ${then}`,
  ].join(', ');
  if (!context.options.isDryRun)
    return !context.terminal.isInteractive || context.confirm(`This will ${plan}. Continue?`);
  context.answer({ node, resources, isDryRun: true }, `would ${plan}`);
  return false;
}

export async function cancel(context: Context, service?: string): Promise<void> {
  const procedure = procedureToCancel(await context.client.status(), service);
  if (procedure === undefined)
    return context.answer(
      { done: true },
      `no procedure${service === undefined ? '' : ` of ${service}`} is in progress`,
    );
  const name = describeProcedure(procedure);
  if (context.options.isDryRun) return context.answer({ procedure, isDryRun: true }, `would cancel ${name}`);
  if (context.terminal.isInteractive && !(await context.confirm(`Cancel ${name}?`))) return;
  const notes = await execute(context, cancelProcedure(startRun(context), procedure));
  await waitIfAsked(context);
  context.answer({ done: true, procedure, notes }, [`Cancelled ${name}.`, ...notes].join('\n'));
}
