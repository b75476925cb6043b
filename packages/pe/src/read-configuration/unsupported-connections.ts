/**
 * Handles connections of a kind that the cluster does not support, as recorded in `systole-connections`. A Pacemaker
 * CIB has no such record, so all kinds are planned.
 *
 * An unsupported connection stays in the plan as a resource that is banned everywhere, so its dependents are blocked
 * like those of any resource that cannot start. Its history is ignored: the `ocf:pacemaker:remote` agent does nothing,
 * and each of its failures would get a healthy machine fenced.
 */
import {
  connectedNodes,
  type ConnectionKind,
  INFINITY,
  isRemoteAgent,
  type ResourceHistory,
  resourcesPreferring,
  runsBundles,
} from '@systole/cib';
import { addReadScore } from './allowed-nodes.ts';
import { type DraftInstance, findNode, type Reader } from './reader.ts';
import type { PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import type { Options } from '../config/options.ts';

const reasons: Readonly<Record<ConnectionKind, string>> = {
  remote: 'systole-remote-nodes forbids connections to remote nodes',
  guest: 'guest nodes are connected only with systole-guest-nodes=true',
  bundle: 'systole-bundles forbids bundles with a primitive inside',
};

type Connection = Pick<PrimitiveInstance, 'isConnection'> & {
  readonly launcher?: Pick<PrimitiveInstance, 'isReplicaContainer'> | undefined;
};

const kindOf = ({ launcher }: Connection): ConnectionKind =>
  launcher === undefined ? 'remote' : launcher.isReplicaContainer ? 'bundle' : 'guest';

/** Why a connection is unsupported; undefined if it is supported. */
export function whyUnsupported({ connections }: Options, connection: Connection): string | undefined {
  const kind = kindOf(connection);
  return connections.has(kind) ? undefined : reasons[kind];
}

/**
 * Whether a history should be read. That of an unsupported connection is ignored. A removed connection could have been
 * of any kind.
 */
export function mayReadHistory({ options, instanceById }: Reader, { id, agent }: ResourceHistory): boolean {
  if (!isRemoteAgent(agent)) return true;
  const known = instanceById.get(id);
  return known?.kind === 'primitive' && known.isConnection && !known.isRemoved
    ? whyUnsupported(options, known) === undefined
    : options.connections.size > 0;
}

const mayRunBundles = ({ cib, options }: Pick<Reader, 'cib' | 'options'>): boolean =>
  options.connections.has('bundle') && runsBundles(cib.configuration);

/** Bans unsupported connections everywhere and skips the histories of their nodes. Call it after `linkConnection`. */
export function banUnsupported(reader: Reader, root: DraftInstance): void {
  if (root.kind === 'bundle') {
    if (root.child === undefined || mayRunBundles(reader)) return;
    addReadScore(reader, root, undefined, -INFINITY, reasons.bundle);
    if (reader.options.connections.has('bundle')) return; // replicas that were connected are stopped gracefully
    for (const { node } of root.replicas) if (node !== undefined) node.isRead = true;
  } else if (root.kind !== 'primitive') {
    for (const child of root.children) banUnsupported(reader, child);
  } else if (root.isConnection) {
    const why = whyUnsupported(reader.options, root);
    if (why === undefined) return;
    addReadScore(reader, root, undefined, -INFINITY, why);
    const node = findNode(reader, root.id);
    if (node !== undefined) Object.assign(node, { isRead: true, isUnclean: false });
  }
}

/** Reports each node that will not be connected, and what happens to the resources that prefer it. */
export function reportUnsupported({ cib, options, messages }: Reader): void {
  const { connections, isSymmetric } = options;
  for (const { kind, name, resource } of connectedNodes(cib.configuration)) {
    if (kind === 'bundle' ? mayRunBundles({ cib, options }) : connections.has(kind)) continue;
    if (kind === 'bundle') {
      messages.push({ level: 'error', text: `${name} does not run: ${reasons.bundle}` });
      continue;
    }
    const wanting = resourcesPreferring(cib.configuration, name).filter((id) => id !== resource);
    const verb = wanting.length === 1 ? 'is' : 'are';
    const instead = isSymmetric ? 'placed on members instead' : 'placed on members only where a constraint allows it';
    const rest = wanting.length === 0 ? '' : `; ${wanting.join(', ')} ${verb} ${instead}`;
    const why =
      kind === 'remote' ? 'systole-remote-nodes forbids remote nodes' : 'guest nodes require systole-guest-nodes=true';
    messages.push({ level: 'error', text: `${name} is not connected: ${why}${rest}` });
  }
}
