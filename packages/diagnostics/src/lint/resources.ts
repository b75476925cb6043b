/** Traps in resources: fencing that is missing, agents without monitor, promotable clones. */
import type { Primitive, Resource } from '@systole/cib';
import { clusterOptionsOf } from '@systole/language/cluster-options';
import type { Item } from '@systole/language/items';
import { type Finding, isDevice, isYes, values } from './finding.ts';

export function fencing(items: readonly Item[], primitives: readonly Primitive[]): readonly Finding[] {
  const devices = primitives.filter((primitive) => isDevice(primitive, items));
  if (!clusterOptionsOf(items).get('fencing-enabled')) {
    return [
      {
        level: 'error',
        text: 'fencing is off: a node that is lost, or whose daemon was killed, may still run its services, and they are then not started elsewhere, or run twice',
        advice:
          'configure a fence device for every node, then: property fencing-enabled=true. Where there is none, watchdogs do it, softdog at least: docs/how-to/fencing.md',
      },
    ];
  }
  const glued = devices.filter(({ agent }) => /^(?:external\/|ibmhmc$|meatware$)/.test(agent?.type ?? ''));
  const old = glued.map(({ id, agent }): Finding => ({
    level: 'error',
    id,
    text: `${id}: ${agent?.type ?? ''} is a plugin of cluster-glue, which is not here; the device cannot work`,
    advice: `use a fence agent, such as fence_disk, fence_aws or fence_ipmilan: systole ra list stonith`,
  }));
  if (devices.length > 0 || hasWatchdogs(items)) return old;
  return [
    {
      level: 'error',
      text: 'fencing is on, but there is no fence device: nothing will be started',
      advice: 'configure one, for example: primitive power stonith:fence_ipmilan params …',
    },
  ];
}

/** The nodes' own watchdogs are a fence device as well. */
const hasWatchdogs = (items: readonly Item[]): boolean => clusterOptionsOf(items).get('fencing-watchdog-timeout') !== 0;

export function quorum(items: readonly Item[]): readonly Finding[] {
  const found: Finding[] = [];
  const policy = clusterOptionsOf(items).get('no-quorum-policy');
  if (policy === 'ignore') {
    found.push({
      level: 'error',
      text: 'no-quorum-policy=ignore: both halves of a cluster that is cut in two go on',
      advice: 'remove it; a cluster of two nodes needs two_node and fencing, or an arbiter, not this',
    });
  }
  return found;
}

/** From so many on the default, no limit, is felt when a node is emptied. */
const migratingMin = 3;

export function migrations(items: readonly Item[], primitives: readonly Primitive[]): readonly Finding[] {
  const migrating = primitives.filter(({ meta }) => isYes(values(meta, 'allow-migrate')));
  if (migrating.length < migratingMin || clusterOptionsOf(items).get('migration-limit') >= 0) return [];
  return [
    {
      level: 'warning',
      text: `migration-limit is not set: ${migrating.length} resources may leave a node at once, and share its network`,
      advice: 'property migration-limit=2',
    },
  ];
}

export function monitors(primitive: Primitive): readonly Finding[] {
  const { id, operations, template } = primitive;
  const found: Finding[] = [];
  const own = operations.list.filter((operation) => operation.name === 'monitor' && operation.enabled !== false);
  const isRecurring = own.some((operation) => !/^0+\s*[a-z]*$/i.test(operation.interval ?? '0'));
  if (!isRecurring && template === undefined && operations.idRef === undefined) {
    found.push({
      level: 'warning',
      id,
      text: `${id} has no monitor: the cluster will not notice when it dies`,
      advice: `monitor ${id} 10s:20s`,
    });
  }
  const stop = operations.list.find((operation) => operation.name === 'stop');
  if (stop?.onFail === 'ignore') {
    found.push({
      level: 'error',
      id,
      text: `${id} ignores failures of stop: it may then run on two nodes`,
      advice: `remove on-fail=ignore from its stop`,
    });
  }
  return found;
}

export function promotable(resources: readonly Resource[]): readonly Finding[] {
  return resources.flatMap((resource): readonly Finding[] => {
    if (resource.kind !== 'clone' || !isYes(values(resource.meta, 'promotable'))) return [];
    const member = resource.member.kind === 'group' ? resource.member.members : [resource.member];
    return member.flatMap((primitive): readonly Finding[] => {
      const intervals = new Map<string, string>();
      for (const operation of primitive.operations.list) {
        if (operation.name !== 'monitor') continue;
        const role = operation.role ?? 'Started';
        const interval = operation.interval ?? '0';
        const other = intervals.get(interval);
        if (other !== undefined && other !== role) {
          return [
            {
              level: 'error',
              id: primitive.id,
              text: `${primitive.id}: monitors of different roles need different intervals; both have ${interval}`,
              advice: 'make one of them a second longer',
            },
          ];
        }
        intervals.set(interval, role);
      }
      const isWatched = primitive.operations.list.some(
        (operation) => operation.name === 'monitor' && operation.role === 'Promoted',
      );
      return isWatched || primitive.template !== undefined
        ? []
        : [
            {
              level: 'warning',
              id: primitive.id,
              text: `${primitive.id} is promotable, but no monitor watches the promoted instance`,
              advice: `monitor ${primitive.id}:Promoted 9s`,
            },
          ];
    });
  });
}
