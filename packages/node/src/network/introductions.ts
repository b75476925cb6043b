/**
 * Lets a node rejoin after others were added while it was offline. It rejects the datagrams of nodes that it does not know,
 * so it cannot enter their view, which is where it would receive the new settings. Members therefore send the node list,
 * outside any view, to every reachable peer that is not a member.
 *
 * After an interrupted removal, a member is in the CIB but not in the settings. A node that applied the whole removal does
 * not know it either, so a view with quorum names such members too.
 */
import { unreliableBytesMax } from '@systole/messaging';
import type { SettingsRevision } from '../context/contract.ts';
import { isNodeList, isRevision } from './settings-replica.ts';

export interface Introduction {
  readonly type: 'nodes';
  readonly revision: SettingsRevision;
  readonly nodes: readonly string[];
  /** The nodes are members of the sender's quorate view, but are not in its settings. */
  readonly areUnlisted?: boolean;
}

/** A name takes at most 67 bytes, and the other fields fewer than 140. */
const namesPerMessage = Math.floor((unreliableBytesMax - 140) / 67);

export function writeIntroductions({ nodes, ...rest }: Omit<Introduction, 'type'>): readonly Uint8Array[] {
  return Array.from({ length: Math.ceil(nodes.length / namesPerMessage) }, (_, index) => {
    const part = nodes.slice(index * namesPerMessage, (index + 1) * namesPerMessage);
    return new TextEncoder().encode(JSON.stringify({ type: 'nodes', ...rest, nodes: part } satisfies Introduction));
  });
}

/** Returns undefined for any other message. */
export function readIntroduction(body: Uint8Array): Introduction | undefined {
  try {
    const given = JSON.parse(new TextDecoder().decode(body)) as Partial<Introduction> | null;
    const isWhole = isNodeList(given?.nodes) && isRevision(given?.revision);
    return given?.type === 'nodes' && isWhole ? (given as Introduction) : undefined;
  } catch {
    return undefined;
  }
}
