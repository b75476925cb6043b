/**
 * Edits of the node list and the quorum section of the configuration file. Each is idempotent, and returns the reason if
 * it is impossible.
 */
import type { NetworkChange, QuorumSettingsChange } from '@systole/api';
import { type Document, isMap } from 'yaml';
import type { DaemonConfiguration } from './configuration.ts';

const flow = { flow: true } as const;

/** Lists the node and any other member that the file does not name yet. */
export function addNode(
  document: Document,
  { node, nodes, links }: Pick<DaemonConfiguration, 'node' | 'nodes' | 'links'>,
  { name, addresses }: Extract<NetworkChange, { type: 'addNode' }>,
): string | undefined {
  const all = [...new Set([...nodes, ...Object.keys(addresses), name])];
  const othersBefore = nodes.filter((other) => other !== node);
  for (const [index, { id, peers, multicast }] of links.entries()) {
    if (multicast !== undefined && peers.length === 0) continue;
    // Peer addresses are listed in the same order as the nodes.
    const list: string[] = [];
    for (const other of all.filter((one) => one !== node)) {
      const [given, listed] = [addresses[other]?.[id], peers[othersBefore.indexOf(other)]];
      const address = other === name ? (given ?? listed) : (listed ?? given);
      if (address === undefined && multicast === undefined)
        return `link ${id} uses unicast, so it needs the address of ${other}`;
      if (address === undefined) break;
      list.push(address);
    }
    document.setIn(['links', index, 'peers'], document.createNode(list, flow));
  }
  document.set('nodes', document.createNode(all, flow));
  if (!nodes.includes(name)) allowAnySize(document);
  return undefined;
}

/** Does nothing if the file does not list the node. */
export function removeNode(
  document: Document,
  { node, nodes }: Pick<DaemonConfiguration, 'node' | 'nodes'>,
  gone: string,
): string | undefined {
  if (gone === node) return 'a node cannot remove itself from its own configuration file';
  const written = document.toJS() as { nodes?: readonly string[]; links?: readonly { peers?: readonly string[] }[] };
  const place = written.nodes?.indexOf(gone) ?? -1;
  if (place < 0) return undefined;
  document.deleteIn(['nodes', place]);
  const peer = nodes.filter((other) => other !== node).indexOf(gone);
  for (const [index, { peers }] of (written.links ?? []).entries())
    if (peers !== undefined) document.deleteIn(['links', index, 'peers', peer]);
  const votes = ['quorum', 'votes', gone];
  if (document.hasIn(votes)) document.deleteIn(votes);
  allowAnySize(document);
  return undefined;
}

export function setQuorum(document: Document, { votes = {}, ...settings }: QuorumSettingsChange): undefined {
  if (!isMap(document.get('quorum'))) document.set('quorum', document.createNode({}));
  if (Object.keys(votes).length > 0 || (settings.device ?? null) !== null) allowAnySize(document);
  const set = (path: readonly string[], value: unknown): void => {
    if (value !== null) document.setIn(path, document.createNode(value, flow));
    else if (document.hasIn(path)) document.deleteIn(path);
  };
  for (const [name, value] of Object.entries(settings)) set(['quorum', name], value);
  for (const [name, count] of Object.entries(votes)) set(['quorum', 'votes', name], count === 1 ? null : count);
  for (const path of [['quorum', 'votes'], ['quorum']]) {
    const section = document.getIn(path);
    if (isMap(section) && section.items.length === 0) document.deleteIn(path);
  }
  return undefined;
}

/** `two_node: true` is valid only for two nodes without a quorum device. */
function allowAnySize(document: Document): void {
  if (document.getIn(['quorum', 'two_node']) === true) document.setIn(['quorum', 'two_node'], 'auto');
}
