/** Guards the removal of a member, which would discard the only record of what may still be running on it. */
import { type Cib, mayStillRun } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { Violation } from './lint/violation.ts';

const membersOf = ({ configuration }: Cib): readonly string[] =>
  configuration.nodes.filter(({ type = 'member' }) => type === 'member').map(({ name }) => name);

/**
 * Checks the members that a change deletes. The DC adds a node again if it is `listed` in the configuration files, so a
 * change that does nothing else is refused.
 */
export function removedMembers(before: Cib, after: Cib, listed: readonly string[]): readonly Violation[] {
  if (before.configuration.nodes === after.configuration.nodes) return [];
  const remaining = membersOf(after);
  const hasOtherEffect =
    after.configuration.nodes.some((node) => !before.configuration.nodes.includes(node)) ||
    Object.entries(after.configuration).some(
      ([name, section]) => name !== 'nodes' && section !== before.configuration[name as keyof Cib['configuration']],
    );
  return membersOf(before)
    .filter((node) => !remaining.includes(node))
    .flatMap((node): readonly Violation[] => {
      const running = mayStillRun(before, node);
      if (running !== undefined) return [{ code: 'member.mayStillRun', fields: [node], level: 'error', ...running }];
      const isListed = listed.includes(node);
      const isOnline = before.status.nodes.some(
        ({ id, name = id, inCluster }) => name === node && inCluster === 'true',
      );
      if (!isListed && !isOnline) return [];
      return [
        {
          code: 'member.stays',
          fields: [node],
          level: isListed && hasOtherEffect ? 'warning' : 'error',
          text: `${node} stays a member of the cluster, because a configuration change cannot remove it`,
          advice: sh`to remove it, run: systole cluster remove ${node} --drain`,
        },
      ];
    });
}
