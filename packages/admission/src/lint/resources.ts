/** Lint checks for fencing, quorum policy, monitors, live migration and promotable clones. */
import type { Primitive, Resource } from '@systole/cib';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import type { Item } from '@systole/language/model/items';
import { type Finding, isYes, values } from './finding.ts';
import { error } from './violation.ts';

/** @param pairAdvice The next step, if the cluster is a pair that a watchdog alone cannot protect. */
export function fencing(
  items: readonly Item[],
  devices: readonly Primitive[],
  pairAdvice?: string,
): readonly Finding[] {
  if (!clusterOptionsOf(items).get('fencing-enabled')) {
    return [
      {
        code: 'fencing.disabled',
        level: 'error',
        text: 'fencing is disabled: a node that is lost, or whose daemon was killed, may still be running its resources, so they are either not recovered or run twice (split brain)',
        advice:
          pairAdvice === undefined
            ? 'configure a fence device for every node, then set property fencing-enabled=true. If you have no fence device, use a watchdog such as softdog: docs/how-to/fencing.md'
            : `${pairAdvice}. Then set property fencing-enabled=true`,
      },
    ];
  }
  const glued = devices.filter(({ agent }) => /^(?:external\/sbd$|ibmhmc$|meatware$)/.test(agent?.type ?? ''));
  const old = glued.map(({ id, agent }) =>
    error(
      ['device.clusterGlue', id],
      `${id}: ${agent?.type ?? ''} is a cluster-glue plugin that is not supported; the device cannot work`,
      `use a fence agent, such as fence_disk, fence_aws or fence_ipmilan: systole ra list stonith`,
    ),
  );
  if (devices.length > 0 || hasWatchdogs(items)) return old;
  return [
    {
      code: 'fencing.noDevice',
      level: 'error',
      text: 'fencing is enabled but no fence device is configured, so only stateless resources will be started',
      advice:
        pairAdvice ??
        'configure one, for example: primitive power stonith:fence_ipmilan params …; or a watchdog: docs/how-to/fencing.md#watchdog',
    },
  ];
}

/** Watchdog self-fencing counts as a fence device. */
const hasWatchdogs = (items: readonly Item[]): boolean => clusterOptionsOf(items).get('fencing-watchdog-timeout') !== 0;

export function quorum(items: readonly Item[]): readonly Finding[] {
  if (clusterOptionsOf(items).get('no-quorum-policy') !== 'ignore') return [];
  return [
    {
      code: 'quorum.ignored',
      level: 'error',
      text: 'no-quorum-policy=ignore: after a network partition, both sides keep running resources (split brain)',
      advice: 'remove the property; for a two-node cluster, use two_node with fencing, or an arbiter',
    },
  ];
}

/**
 * With this many migratable resources, the default of unlimited concurrent migrations slows down the evacuation of a
 * node.
 */
const migratingMin = 3;

export function migrations(items: readonly Item[], primitives: readonly Primitive[]): readonly Finding[] {
  const migrating = primitives.filter(({ meta }) => isYes(values(meta, 'allow-migrate')));
  if (migrating.length < migratingMin || clusterOptionsOf(items).get('migration-limit') >= 0) return [];
  return [
    {
      code: 'migration.unlimited',
      level: 'warning',
      text: `migration-limit is not set: ${migrating.length} resources may migrate from a node concurrently and saturate its network`,
      advice: 'property migration-limit=2',
    },
  ];
}

export function ignoredStopFailures({ id, operations }: Primitive): readonly Finding[] {
  if (operations.list.find(({ name }) => name === 'stop')?.onFail !== 'ignore') return [];
  const text = `${id} ignores stop failures, so it may end up running on two nodes`;
  return [error(['operation.ignoredStop', id], text, 'remove on-fail=ignore from its stop operation')];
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
            error(
              ['operation.sameInterval', primitive.id, interval],
              `${primitive.id}: monitors of different roles need different intervals; both have ${interval}`,
              'increase one of the intervals by a second',
            ),
          ];
        }
        intervals.set(interval, role);
      }
      return [];
    });
  });
}
