/**
 * Reconstructs guest nodes that are no longer configured. Such a node is normally known from its connection's history,
 * but that is lost when the host's daemon restarts, while the guest keeps running. Its resources must not be started or
 * promoted elsewhere until the guest has stopped.
 */
import { machineName, type NodeState } from '@systole/cib';
import { linkRemovedLaunched } from '../read-configuration/connections.ts';
import type { Reader } from '../read-configuration/reader.ts';
import { removedResource } from './history-owner.ts';
import { parseHistory } from './resource-history.ts';

const agent = { class: 'ocf', provider: 'pacemaker', type: 'remote' };

/**
 * Creates a removed connection for a status entry that has none, if the entry belongs to a running guest with active
 * resources. Call it after the members' histories are read.
 */
export function restoreRemovedGuest(reader: Reader, { id, other, history }: NodeState): void {
  const container = other?.[machineName];
  if (container === undefined || (reader.instanceById.get(container)?.activeNodes.length ?? 0) === 0) return;
  if (history.map(parseHistory).every(({ startIndex, stopIndex }) => startIndex <= stopIndex)) return;
  linkRemovedLaunched(reader, removedResource(reader, { id, agent, container, operations: [] }), container);
}
