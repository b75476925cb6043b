/**
 * The nodes, resources and services that a caller may read. Cached per configuration, because computing them is slow with many
 * resources.
 */
import { type Cib, type Configuration, readableCib } from '@systole/cib';
import { type ServiceDefinition, serviceDefinitions } from '@systole/services/state/service-rows';
import { resourceIds } from '@systole/status/configured-resources';
import type { Caller } from './backend.ts';

interface Names {
  readonly resources: ReadonlySet<string>;
  readonly nodes: ReadonlySet<string>;
  readonly services: readonly ServiceDefinition[];
}

const known = new WeakMap<Configuration, Map<string, Names>>();

export function visibleNames(cib: Cib, caller: Caller): Names {
  const { configuration, status } = cib;
  const byCaller = known.get(configuration) ?? new Map<string, Names>();
  known.set(configuration, byCaller);
  const key = JSON.stringify([caller.user, caller.groups, status.nodes.map(({ name }) => name)]);
  const names = byCaller.get(key) ?? readNames(cib, caller);
  byCaller.set(key, names);
  return names;
}

/** Removes the operation histories, which are most of a CIB and irrelevant to the configuration. */
export const withoutHistories = ({ status, ...rest }: Cib): Cib => ({
  ...rest,
  status: { ...status, nodes: status.nodes.map((node) => ({ ...node, history: [] })) },
});

function readNames(cib: Cib, caller: Caller): Names {
  const seen = readableCib(withoutHistories(cib), caller);
  return {
    resources: new Set(resourceIds(seen.configuration.resources)),
    nodes: new Set([
      ...seen.configuration.nodes.map(({ name }) => name),
      ...seen.status.nodes.flatMap(({ name }) => (name === undefined ? [] : [name])),
    ]),
    // What a failover waits for may depend on settings and resources that are hidden.
    services: serviceDefinitions(seen.configuration).map(({ failover: _failover, ...service }) => service),
  };
}
