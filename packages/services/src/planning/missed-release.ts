/** A deploy retires the stored commands of a release, without which a node that has missed it would start an earlier one. */
import { nodeFacts, readFact, versionsOf } from '@systole/cib';
import { listed, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { isEligibleFor } from '../keeper/local-instance.ts';
import { serviceNamed } from '../parts.ts';
import { sharingRelease } from '../steps/current-versions.ts';
import type { Planner } from './planner.ts';

/**
 * @param deployed The services that are deployed.
 * @param replaced Those of them that get new commands.
 * @throws SystoleError `refused` if a node may still need the commands, unless the deploy is forced.
 */
export function checkRetirement(
  { cib, present, isForced, isDryRun, remark }: Planner,
  deployed: readonly string[],
  replaced: readonly string[],
): void {
  const retired = [...new Set(deployed.flatMap((name) => sharingRelease(cib, name))).difference(new Set(replaced))];
  if (retired.length === 0) return;
  const [state, versions] = [stateOf(cib, present), versionsOf(cib.configuration)];
  const lacking = state.nodes
    .filter(({ kind, name: node, isOnline, attributes }) =>
      retired.some((name) => {
        const installed = isOnline ? readFact(attributes, nodeFacts.versions, name)?.release?.version : undefined;
        const mayRun = kind === 'member' && isEligibleFor(state, node, serviceNamed(cib.configuration, name));
        return mayRun && installed !== versions.get(name)?.release;
      }),
    )
    .map(({ name }) => name);
  if (lacking.length > 0 && !isForced)
    throw refused(
      `this deploy would retire the stored --run of ${listed(retired)}, which ${listed(lacking)} may still need to install the current release. ` +
        (replaced.length > 0
          ? `Deploy them together with ${listed(replaced)}`
          : `To restart only, run: ${sh`systole service restart ${deployed[0] ?? ''}`}`) +
        '. If you install the release there yourself, use --force',
    );
  if (!isDryRun)
    remark(
      `the stored --run of ${listed(retired)} is retired, so install the release on ${lacking.length === 0 ? '' : `${listed(lacking)} and `}new nodes yourself`,
    );
}
