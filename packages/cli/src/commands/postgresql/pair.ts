/** A PostgreSQL primary and its standbys as the cluster sees them. */
import { traitsOf } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import type { ItemOf } from '@systole/language/model/items';
import { readValues } from '@systole/language/model/values';
import { configOf } from '@systole/machine/postgresql/debian';
import { type LocalServer, serverOf } from '@systole/machine/postgresql/local-server';
import type { PairMember } from '@systole/procedures/task';

/** Two of the database's nodes: the one in question, and the one that it works with, which for a standby is the primary. */
export interface Pair {
  readonly primitive: ItemOf<'primitive'>;
  readonly clone: string;
  readonly self: string;
  readonly peer: string;
  /** All nodes that have a server. */
  readonly nodes: readonly string[];
  readonly server: LocalServer;
  /** The resource has `rep_mode`, so `ocf:heartbeat:pgsql` manages it. */
  readonly isWrapper: boolean;
}

/** Each pair as seen from each of its nodes. `cluster` selects the database cluster. */
export const pairsIn = (draft: Draft, cluster?: string): readonly Pair[] =>
  draft.items.flatMap((primitive): readonly Pair[] => {
    if (primitive.kind !== 'primitive') return [];
    const { agent } = primitive.value;
    const parameters = readValues(primitive, 'parameters');
    const nodes = parameters.get('node_list')?.trim().split(/\s+/) ?? [];
    const server = serverOf(parameters);
    if (traitsOf(agent).database?.kind !== 'postgresql' || nodes.length < 2) return [];
    if (cluster !== undefined && server.config !== configOf(cluster)) return [];
    const clone = draft.containerOf(primitive.id)?.id ?? primitive.id;
    const common = { primitive, clone, nodes, server, isWrapper: parameters.has('rep_mode') };
    return nodes.map((self, index) => ({ ...common, self, peer: nodes[index === 0 ? 1 : 0] ?? '' }));
  });

/** The pair that has a server on this node. `cluster` selects one of several. */
export function findPair(draft: Draft, self: string, cluster: string | undefined): Pair | undefined {
  const pairs = pairsIn(draft, cluster).filter((pair) => pair.self === self);
  if (pairs.length > 1)
    throw new SystoleError('invalid', `${self} has several PostgreSQL resources; specify --cluster`);
  return pairs[0];
}

export const memberOf = ({ primitive, peer }: Pair): PairMember => ({
  resource: primitive.id,
  parameters: Object.fromEntries(readValues(primitive, 'parameters')),
  peer,
});
