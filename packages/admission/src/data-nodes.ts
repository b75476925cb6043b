/** Guards the record of where a service's local data is. Only the `service` commands move it to another node. */
import {
  allPrimitives,
  type Configuration,
  dataNodesOf,
  type Primitive,
  type Resource,
  resourcesWithin,
  unconditionalValues,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { identityOf } from '@systole/language/edits/renamed-resources';
import { error, suspicious, type Violation } from './lint/violation.ts';
import type { ChangeSource } from './volumes.ts';

const storagesOf = (top: Resource, { resourceDefaults }: Configuration): readonly string[] =>
  [...resourcesWithin(top).map(({ meta }) => meta), resourceDefaults].flatMap(
    (meta) => unconditionalValues(meta).get('data-storage') ?? [],
  );

export function dataNodeViolations(before: Configuration, after: Configuration): readonly Violation[] {
  const [old, wanted] = [dataNodesOf(before), dataNodesOf(after)];
  const earlier = allPrimitives(before.resources);
  const existing = new Set(earlier.map(({ id }) => id));
  const kept = new Set(allPrimitives(after.resources).map(({ id }) => id));
  // A renamed resource still has the data of its predecessor.
  const removed = earlier.filter(({ id }) => old.has(id) && !kept.has(id));
  const homeOf = (one: Primitive): string | undefined => {
    const predecessor = removed.find((gone) => identityOf(gone) !== undefined && identityOf(gone) === identityOf(one));
    return old.get((predecessor ?? one).id)?.node;
  };
  return after.resources.flatMap((top) => {
    const primitives = allPrimitives([top]);
    const ids = primitives.map(({ id }) => id);
    const [home] = primitives.flatMap((one) => homeOf(one) ?? []);
    const nodes = ids.flatMap((id) => wanted.get(id)?.node ?? []);
    const other = nodes.find((node) => node !== home);
    if (home !== undefined && other !== undefined)
      return error(
        top.id,
        `${top.id} has its data on ${home}, and this change would run it on ${other} without that data`,
        `keep "meta data-node=${home}", or give that data up: ${sh`systole service abandon-data ${top.id} ${other}`}`,
      );
    if (nodes.length > 0) return [];
    const storages = storagesOf(top, after);
    // A file may correct what the cluster has found, but may be older than what the operator has declared.
    const isReleased =
      storages.some((one) => ['none', 'shared', 'replicated'].includes(one)) &&
      !ids.some((id) => old.get(id)?.isDeclared === true);
    if (home !== undefined && !isReleased)
      return suspicious(
        top.id,
        `${top.id} has its data on ${home}, and this change would let it start on another node without that data`,
        `keep "meta data-node=${home} data-storage=local", or declare that it needs no local data: ${sh`systole service set ${top.id} --no-data`}`,
      );
    // Each instance of a new clone has its own data.
    const isNew = top.kind !== 'clone' && top.kind !== 'bundle' && !ids.some((id) => existing.has(id));
    return isNew && storages.includes('local')
      ? suspicious(
          top.id,
          `${top.id} has data-storage=local, and could start on a node without its data`,
          'name the node that has the data: meta data-node=NODE',
        )
      : [];
  });
}

/** A service that is removed and created again belongs where it last had its data, as long as that node is in the cluster. */
export function revivedDataNodes(
  before: Configuration,
  after: Configuration,
  { origin, earlier = () => [] }: ChangeSource,
): readonly Violation[] {
  const wanted = dataNodesOf(after);
  if (wanted.size === 0) return [];
  const existing = new Set(allPrimitives(before.resources).map(({ id }) => id));
  const added = allPrimitives(after.resources).filter(({ id }) => wanted.has(id) && !existing.has(id));
  const violations = new Map<string, Violation>();
  for (const one of added) {
    const { service = '', node } = wanted.get(one.id) ?? {};
    const home = lastDataNode(one, earlier());
    if (home === undefined || home === node || !after.nodes.some(({ name }) => name === home)) continue;
    const text = `${service} last had its data on ${home}, and this change would run it on ${node} without that data`;
    const add = `${sh`systole service add ${service}`} … ${sh`--local-data --data-from ${home}`}`;
    violations.set(
      service,
      // A restore is always forced, so only the command that names the node can override this.
      origin.type === 'service'
        ? suspicious(service, text, `use ${sh`--data-from ${home}`}, or give that data up with --force`)
        : error(service, text, `write "meta data-node=${home}", or first add it again: ${add}`),
    );
  }
  return [...violations.values()];
}

function lastDataNode(primitive: Primitive, history: Iterable<Configuration>): string | undefined {
  const identity = identityOf(primitive);
  for (const configuration of history) {
    const same = allPrimitives(configuration.resources).find((one) =>
      identity === undefined ? one.id === primitive.id : identityOf(one) === identity,
    );
    if (same !== undefined) return dataNodesOf(configuration).get(same.id)?.node;
  }
  return undefined;
}
