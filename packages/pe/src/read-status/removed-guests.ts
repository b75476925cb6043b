/**
 * A guest node that is no longer configured is known by the records of its connection. Those end with the daemon of its host, while
 * the machine runs on: what runs in it must not be started or promoted elsewhere before that has stopped.
 */
import { machineName, type NodeState } from '@systole/cib';
import { linkRemovedLaunched } from '../read-configuration/connections.ts';
import type { Reader } from '../read-configuration/reader.ts';
import { removedResource } from './history-owner.ts';
import { parseHistory } from './resource-history.ts';

const agent = { class: 'ocf', provider: 'pacemaker', type: 'remote' };

/** After the members' histories, for a state without a connection: makes it that of a removed guest, if it is one. */
export function recallRemovedGuest(reader: Reader, { id, other, history }: NodeState): void {
  const container = other?.[machineName];
  if (container === undefined || (reader.instanceById.get(container)?.activeNodes.length ?? 0) === 0) return;
  if (history.map(parseHistory).every(({ startIndex, stopIndex }) => startIndex <= stopIndex)) return;
  linkRemovedLaunched(reader, removedResource(reader, { id, agent, container, operations: [] }), container);
}
