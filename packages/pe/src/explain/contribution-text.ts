/** Describes the source of a score to an operator. */
import { INFINITY } from '@systole/cib';
import type { Node } from '../observe/cluster-state.ts';
import type { Shortage, Source } from '../placement/score-sheet.ts';

const formatLacking = (lacking: readonly Shortage[]): string =>
  lacking.map(({ name, needed, free }) => `${name}: ${needed} needed, ${free} free`).join('; ');

export function contributionText(source: Source, node?: Node): string {
  const there = node === undefined ? 'there' : `on ${node.name}`;
  switch (source.type) {
    case 'status':
      return source.reason;
    case 'location':
      return `location ${source.constraint}${source.rule === undefined ? '' : ` (rule ${source.rule})`}`;
    case 'failures':
      return source.count >= INFINITY
        ? `it failed ${there} and its fail count is INFINITY: fix the cause, then clean up the resource`
        : `its fail count ${there} is ${source.count}, and migration-threshold is ${source.threshold}`;
    case 'selfHealing':
      return `it failed ${there}, so it is retried there only as a last resort`;
    case 'ticket':
      return `ticket ${source.ticket} is not granted (constraint ${source.constraint})`;
    case 'utilization':
      return `not enough free capacity ${there} (${formatLacking(source.lacking)})`;
    case 'colocation': {
      const name = source.constraint.startsWith('#') ? 'implicit colocation' : `colocation ${source.constraint}`;
      return source.direction === 'dependent'
        ? `${name} with ${source.other.id}`
        : `${name}: ${source.other.id} is colocated with it`;
    }
    case 'node':
      return "the score in the node's definition";
    case 'stickiness':
      return `stickiness: it is already running ${there}`;
    case 'health':
      return `node health ${there}`;
    case 'promotion':
      return `promotion score of the agent ${there}`;
    case 'notAllowed':
      return `no constraint allows it ${there}`;
    case 'exclusiveDiscovery':
      return 'it is allowed only on nodes with a resource-discovery=exclusive constraint';
    case 'remote':
      return 'this kind of resource cannot run on remote nodes';
    case 'lock':
      return 'it is locked to the node that was shut down (shutdown-lock)';
    case 'targetRole':
      return 'it must be stopped (target-role, or on-fail after a failure)';
    case 'limit':
      return 'the maximum number of instances has been reached';
  }
}
