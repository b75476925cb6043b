/**
 * Validates the remote, guest and bundle nodes that a change adds. Problems already in the stored configuration are not
 * reported.
 */
import { connectedNodesMax, nodesOutside, configuredRemotes } from '../configuration/connections.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Problem } from './references.ts';

export function newProblemsOutside(before: Configuration, after: Configuration): readonly Problem[] {
  if (before.resources === after.resources && before.nodes === after.nodes) return [];
  const count = nodesOutside(after).length;
  if (count === 0) return [];
  if (count > connectedNodesMax && count > nodesOutside(before).length) {
    const message = `a cluster has at most ${connectedNodesMax} remote nodes, guest nodes and replicas with a primitive inside`;
    return [{ path: 'configuration.resources', message }];
  }
  const known = new Set(problemsOf(before).map(({ message }) => message));
  return problemsOf(after).filter(({ message }) => !known.has(message));
}

const problemsOf = (configuration: Configuration): readonly Problem[] => [
  ...namesOfMembers(configuration),
  ...sharedAddresses(configuration),
];

function namesOfMembers(configuration: Configuration): readonly Problem[] {
  const members = new Set(
    configuration.nodes.flatMap(({ name, type = 'member' }) => (type === 'member' ? [name] : [])),
  );
  return nodesOutside(configuration)
    .filter(({ name }) => members.has(name))
    .map(({ name, resource }) => ({
      path: `configuration.resources[${resource}]`,
      message: `${resource} defines a node ${name}, but a member already has that name: choose another`,
    }));
}

function sharedAddresses(configuration: Configuration): readonly Problem[] {
  const byAddress = Map.groupBy(configuredRemotes(configuration), ([, { server, port }]) => `${server} port ${port}`);
  return [...byAddress].flatMap(([address, remotes]) => {
    const [first, ...others] = remotes.map(([name]) => name).toSorted();
    return others.map((name) => ({
      path: `configuration.resources[${name}]`,
      message: `${first} and ${name} are both at ${address}: set each one's server to its own machine`,
    }));
  });
}
