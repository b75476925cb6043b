/** Warns of a change that gets a node fenced, by ending the maintenance in which its daemon was stopped. */
import { type Cib, clusterOption, mayStillRun, policyInput } from '@systole/cib';
import { readClusterState } from '@systole/pe';
import type { Violation } from './lint/violation.ts';

/** `now` is Unix time in milliseconds. */
export function abandonedNodes(before: Cib, after: Cib, now: number): readonly Violation[] {
  if (before.configuration === after.configuration) return [];
  const absent = after.configuration.nodes
    .filter(({ name, type = 'member' }) => type === 'member' && mayStillRun(before, name) !== undefined)
    .map(({ name }) => name);
  if (absent.length === 0) return [];
  const [old, next] = [before, after].map((cib) => readClusterState(policyInput(cib, true), { now, timeZone: 'UTC' }));
  const isFenced = clusterOption(after.configuration, 'fencing-enabled');
  return absent
    .filter((node) => old?.nodeByName.get(node)?.isUnclean === false && next?.nodeByName.get(node)?.isUnclean === true)
    .map((node) => ({
      code: 'node.abandoned',
      fields: [node],
      level: 'warning',
      ...(isFenced && { fences: node }),
      text: `${node} ${isFenced ? 'will be fenced' : 'becomes unclean'}, because its daemon is down and it may still be running resources`,
      advice: `to avoid this, start the daemon on ${node} before such a change: systole cluster start`,
    }));
}
