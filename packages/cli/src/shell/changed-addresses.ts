/** Checks the floating addresses that an edit changes, as `service set` would. */
import type { Configuration } from '@systole/cib';
import { indented, SystoleError } from '@systole/kernel';
import { addressChanges, judgeAddress } from '@systole/services/definition/address-changes';
import type { Context } from './context.ts';
import { ignoreRequestError } from './failure.ts';
import { surveyAddress } from './survey.ts';

/** @throws SystoleError `refused` if a service would lose its address, unless `isForced`. */
export async function checkChangedAddresses(
  context: Context,
  before: Configuration,
  after: Configuration,
  isForced: boolean,
): Promise<void> {
  const changes = addressChanges(before, after);
  if (changes.length === 0) return;
  const { resources } = await context.client.status();
  for (const change of changes) {
    const { id, service, ip } = change;
    // The user may not be permitted to inspect the nodes.
    const nodes = (await surveyAddress(context, service, ip).catch(ignoreRequestError)) ?? [];
    if (nodes.length === 0) context.remark(`note: no node could check the new address of ${id}`);
    const { problems, isRefused } = judgeAddress(change, nodes, resources);
    if (isRefused && !isForced)
      throw new SystoleError(
        'refused',
        `${service} would lose its address ${id}; nothing was changed:${indented(problems)}\nTo change it anyway, use --force.`,
        { details: { problems } },
      );
    for (const problem of problems) context.remark(`warning: ${id}: ${problem}`);
  }
}
