/** Builds messaging's setup from the configuration file and the CIB. */
import type { Cib } from '@systole/cib';
import { fail, NodeIds, ok, type Result } from '@systole/kernel';
import { quorumOptions } from '@systole/quorum';
import type { MessagingSetup, NodeConfiguration } from '../context/node-start.ts';

/** The sorted union of the nodes in the configuration file and the members in the CIB. */
export function allNames({ nodes, self }: Pick<NodeConfiguration, 'nodes' | 'self'>, cib: Cib): readonly string[] {
  const configured = cib.configuration.nodes
    .filter(({ type }) => (type ?? 'member') === 'member')
    .map(({ name }) => name);
  return [...new Set([self, ...nodes, ...configured])].toSorted((a, b) => (a < b ? -1 : 1));
}

/** Fails if two names collide or the quorum options are inconsistent. */
export function messagingSetup(
  configuration: NodeConfiguration,
  names: readonly string[],
): Result<MessagingSetup, string> {
  const checked = checkVoters(configuration, names);
  if (!checked.ok) return checked;
  const { ids, quorum } = checked.value;
  const self = ids.id(configuration.self);
  if (self === undefined) return fail(`${configuration.self} is not one of the nodes`);
  return ok({
    configuration: {
      ...configuration.messaging,
      self,
      nodes: ids.all,
    },
    quorum,
    names: ids.names.map((name) => [ids.id(name) ?? 0, name] as const),
  });
}

type Voters = Result<{ readonly ids: NodeIds; readonly quorum: MessagingSetup['quorum'] }, string>;

/**
 * The part of the setup that can fail because of the settings; `systoled --check` runs it alone. A node that is added to
 * the CIB must not invalidate a correct configuration file, so `two_node: true` then acts as `auto`.
 */
export function checkVoters(
  { quorum, nodes }: Pick<NodeConfiguration, 'quorum' | 'nodes'>,
  names: readonly string[],
): Voters {
  const checked = votersOf(quorum, names);
  return checked.ok || !votersOf(quorum, nodes).ok ? checked : votersOf(forAnySize(quorum), names);
}

/** Equivalent settings that stay valid when the number of nodes changes. */
export const forAnySize = (quorum: NodeConfiguration['quorum']): NodeConfiguration['quorum'] =>
  quorum.twoNode === true ? { ...quorum, twoNode: 'auto' } : quorum;

/** Validates the quorum settings for a cluster of these nodes. */
export function votersOf({ votes = {}, ...settings }: NodeConfiguration['quorum'], names: readonly string[]): Voters {
  const ids = NodeIds.of(names);
  if (!ids.ok) return ids;
  const voters = ids.value.names.map((name) => ({ node: ids.value.id(name) ?? 0, votes: votes[name] ?? 1 }));
  const checked = quorumOptions({ ...settings, voters });
  return checked.ok ? ok({ ids: ids.value, quorum: { ...settings, voters } }) : fail(checked.error.join('; '));
}
