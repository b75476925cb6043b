/** Disables the units of the cluster's services on a new machine, whose packages have enabled them. `service add` does that on the others. */
import type { Cib } from '@systole/cib';
import { unitServices } from '@systole/diagnostics/findings/service-units';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import type { Context } from '../../shell/context.ts';
import { survey } from '../../shell/survey.ts';

/** A unit that stays enabled is a warning, because the node is a member by then, and the status reports the hazard. */
export async function disableUnitsAtBoot(context: Context, cib: Cib, node: string): Promise<void> {
  for (const { id: name, unit, isManaged } of unitServices(cib, node, { now: Date.now(), timeZone: 'UTC' })) {
    if (unit === undefined || !isManaged) continue;
    const ask = async (more: Partial<Parameters<typeof survey>[1]>): Promise<NodeSurvey | undefined> =>
      (await survey(context, { name, unit, ...more })).nodes.find((one) => one.node === node);
    let reply = await ask({ isFull: true });
    if (reply?.installation?.isSetUp === false) continue;
    if (reply?.installation !== undefined) reply = await ask({ orders: [{ node, action: 'disable' }] });
    else reply = undefined;
    // A busy member delays each reply.
    while (reply?.isBusy === true) reply = await ask({});
    const problem = reply === undefined ? 'the node did not respond' : reply.actionProblem;
    context.remark(
      problem === undefined
        ? `disabled ${unit} on ${node}, so that it does not start at boot`
        : `warning: ${unit} may still start at boot on ${node}: ${problem}`,
    );
  }
}
