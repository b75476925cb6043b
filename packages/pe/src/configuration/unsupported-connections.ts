/**
 * Handles connections of a kind that the cluster does not support, as recorded in `systole-connections`. A Pacemaker
 * CIB has no such record, so all kinds are planned.
 *
 * An unsupported connection stays in the plan as a resource that is banned everywhere, so its dependents are blocked
 * like those of any resource that cannot start. Its history is ignored: the `ocf:pacemaker:remote` agent does nothing,
 * and each of its failures would get a healthy machine fenced.
 */
import { connectedNodes, type ConnectionKind, resourcesPreferring, runsBundles } from '@systole/cib';
import type { Context, ReadContext } from './context.ts';

const reasons: Readonly<Record<ConnectionKind, string>> = {
  remote: 'systole-remote-nodes forbids connections to remote nodes',
  guest: 'guest nodes are connected only with systole-guest-nodes=true',
  bundle: 'systole-bundles forbids bundles with a primitive inside',
};

/** Why a kind of connection is unsupported; undefined if it is supported. */
export const whyUnsupported = ({ options }: Context, kind: ConnectionKind): string | undefined =>
  options.connections.has(kind) ? undefined : reasons[kind];

/** Why bundles with a primitive may not run. Replicas that are still connected are stopped gracefully. */
export const whyNoBundles = (context: Context): string | undefined =>
  runsBundles(context.cib.configuration) ? whyUnsupported(context, 'bundle') : reasons.bundle;

/** Reports each node that will not be connected, and what happens to the resources that prefer it. */
export function reportUnsupported(context: ReadContext): void {
  const { cib, options, reportError } = context;
  const { connections, isSymmetric } = options;
  for (const { kind, name, resource } of connectedNodes(cib.configuration)) {
    if (kind === 'bundle' ? whyNoBundles(context) === undefined : connections.has(kind)) continue;
    if (kind === 'bundle') {
      reportError(`${name} does not run: ${reasons.bundle}`);
      continue;
    }
    const wanting = resourcesPreferring(cib.configuration, name).filter((id) => id !== resource);
    const verb = wanting.length === 1 ? 'is' : 'are';
    const instead = isSymmetric ? 'placed on members instead' : 'placed on members only where a constraint allows it';
    const rest = wanting.length === 0 ? '' : `; ${wanting.join(', ')} ${verb} ${instead}`;
    const why =
      kind === 'remote' ? 'systole-remote-nodes forbids remote nodes' : 'guest nodes require systole-guest-nodes=true';
    reportError(`${name} is not connected: ${why}${rest}`);
  }
}
