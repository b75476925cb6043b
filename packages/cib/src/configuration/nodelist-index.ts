/**
 * `fence_scsi` derives each node's reservation key from the node's index in Corosync's node list. After a takeover, the keys that
 * Pacemaker registered are still on the disks, so each node's index is kept as a permanent attribute.
 */
import type { Configuration, ConfiguredNode } from '../model/configuration.ts';

const nodelistIndexAttribute = 'corosync-nodelist-index';

export function nodelistIndexOf({ attributes }: ConfiguredNode): number | undefined {
  const value = attributes.flatMap(({ pairs }) => pairs).find(({ name }) => name === nodelistIndexAttribute)?.value;
  return value !== undefined && /^\d+$/.test(value) ? Number(value) : undefined;
}

/** `nodelist` holds the node names in Corosync's order. */
export function withNodelistIndexes(configuration: Configuration, nodelist: readonly string[]): Configuration {
  const nodes = configuration.nodes.map((node): ConfiguredNode => {
    const index = nodelist.indexOf(node.name);
    if (index < 0) return node;
    const id = `nodes-${node.id}-corosync`;
    const pair = { id: `${id}-nodelist-index`, name: nodelistIndexAttribute, value: String(index) };
    return { ...node, attributes: [...node.attributes, { id, pairs: [pair] }] };
  });
  return { ...configuration, nodes };
}
