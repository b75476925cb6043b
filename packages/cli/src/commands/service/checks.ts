/** The checks that `service add` and `service set` run before they change anything. */
import type { Cib } from '@systole/cib';
import { indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { type Existing, nodesToFence, objectionsTo, stopLimitRemark } from '@systole/services/definition/objections';
import type { Surveys } from '@systole/services/definition/preflight';
import { programKeys } from '@systole/services/definition/programs';
import type { ServiceRequest } from '@systole/services/definition/request';
import { admitLocally, overrideOf, printWarnings } from '../../shell/admission.ts';
import type { Context } from '../../shell/context.ts';
import { warnOfRiskyChange } from '../../shell/resilience.ts';

/** @throws SystoleError `refused` with all problems, unless the command is forced. */
export async function checkService(
  context: Context,
  request: ServiceRequest,
  surveys: Surveys,
  [before, after]: readonly [Cib, Cib],
  existing?: Existing,
): Promise<void> {
  const { name, definition, named } = request;
  const fencing = await fencingProblem(context, nodesToFence(request, surveys, before.configuration, existing));
  const { problems, warnings } = objectionsTo(
    request,
    surveys,
    [before.configuration, after.configuration],
    fencing,
    existing,
  );
  if (problems.length > 0 && !context.options.isForced)
    throw refused(`cannot ${existing ? 'change' : 'add'} ${name}; nothing was changed:${indented(problems)}`, {
      problems,
    });
  for (const text of [...problems, ...warnings]) context.remark(`warning: ${text}`);
  if (existing === undefined || named.has('stop-timeout')) {
    const remark = stopLimitRemark(request, after.configuration, await context.client.status());
    if (remark !== undefined) context.remark(remark);
  }
  // The daemon would refuse the same, but only after the running copies have been stopped.
  printWarnings(context, await admitLocally(before, after, overrideOf(context)));
  // The preview would judge a hot standby in the middle of its roll, when only some instances have the new programs.
  // It would also judge a new volume before its first synchronization.
  if (
    request.storage === undefined &&
    (existing === undefined || !definition.stateless || !programKeys.some((key) => named.has(key)))
  )
    await warnOfRiskyChange(context, before, after);
}

/** Why the first of these nodes that cannot be fenced cannot. */
export async function fencingProblem({ client }: Context, nodes: readonly string[]) {
  for (const node of nodes) {
    const { problem } = await client.listDevices({ target: node });
    if (problem !== undefined) return problem;
  }
  return undefined;
}
