/** Enables the units of a service again after its `service add` has been reverted. */
import type { ConfigurationRow } from '@systole/api';
import type { Cib, Configuration } from '@systole/cib';
import { listed, sh, SystoleError } from '@systole/kernel';
import { stateOf } from '@systole/procedures/services';
import { type Enabling, unitsToEnable } from '@systole/services/definition/disabled-units';
import { nodesOf } from '@systole/services/steps/copies';
import type { Context } from '../../shell/context.ts';
import { survey } from '../../shell/survey.ts';

/** The problem of each node that has one. */
async function enable(context: Context, { service: name, unit, nodes }: Enabling): Promise<Map<string, string>> {
  try {
    let replies = await survey(context, { name, unit, orders: nodes.map((node) => ({ node, action: 'enable' })) });
    while (replies.nodes.some(({ isBusy }) => isBusy)) replies = await survey(context, { name, unit });
    return new Map(
      nodes.flatMap((node) => {
        const reply = replies.nodes.find((one) => one.node === node);
        const problem = reply === undefined ? 'the node did not respond' : reply.actionProblem;
        return problem === undefined ? [] : [[node, problem]];
      }),
    );
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return new Map(nodes.map((node) => [node, error.message]));
  }
}

/** A failure is a warning, because the configuration has been changed by then. */
export async function enableUnitsAgain(
  context: Context,
  reverted: readonly ConfigurationRow[],
  before: Cib,
  after: Configuration,
): Promise<void> {
  if (context.shadow !== undefined || reverted.every(({ disabled }) => disabled === undefined)) return;
  const state = stateOf(before, { now: Date.now(), timeZone: 'UTC' });
  for (const one of unitsToEnable(reverted, [before.configuration, after], (id) => nodesOf(state, id))) {
    const { unit, nodes } = one;
    if (nodes.length === 0) {
      context.remark(
        `note: ${unit} stays disabled, because it was not running on exactly one node. Run this on the node that has its data: ${sh`systemctl enable --now ${unit}`}`,
      );
      continue;
    }
    const problems = await enable(context, one);
    for (const [node, problem] of problems) context.remark(`warning: ${unit} is still disabled on ${node}: ${problem}`);
    const enabled = nodes.filter((node) => !problems.has(node));
    if (enabled.length > 0)
      context.remark(
        `enabled ${unit} on ${listed(enabled)} again. To start it after the cluster has stopped it, run there: ${sh`systemctl start ${unit}`}`,
      );
  }
}
