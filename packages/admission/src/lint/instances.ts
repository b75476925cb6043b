/**
 * Limits on how many instances a clone or bundle may have. Each instance costs time in every decision of the policy
 * engine.
 */
import type { Bundle, Configuration, Resource } from '@systole/cib';
import { clusterMembersMax } from '@systole/kernel';
import { nearest } from '@systole/language/text/suggest';
import { excerpt, invalid, type Violation, warning } from './violation.ts';

export const cloneInstancesMax = 1000;
export const bundleReplicasMax = 1000;

/** Share of a limit at which warnings start. */
export const warningShare = 0.8;

export const instanceViolations = ({ resources, resourceDefaults }: Configuration): readonly Violation[] => [
  ...resourceDefaults.flatMap((set) => cloneLimit('rsc_defaults', [set], 1)),
  ...resources.flatMap((resource) => {
    if (resource.kind === 'bundle') return bundleViolations(resource);
    if (resource.kind !== 'clone') return [];
    return cloneLimit(
      resource.id,
      resource.meta,
      resource.member.kind === 'group' ? resource.member.members.length : 1,
    );
  }),
];

function cloneLimit(id: string, meta: Resource['meta'], primitives: number): readonly Violation[] {
  // However large a cloned group is, it may run on every member.
  const limit = Math.max(clusterMembersMax, Math.floor(cloneInstancesMax / Math.max(1, primitives)));
  // `clone-node-max` multiplies the number of nodes unless `clone-max` is set.
  return meta
    .flatMap(({ pairs }) => pairs)
    .filter(({ name }) => name === 'clone-max' || name === 'clone-node-max')
    .flatMap(({ name = '', value = '' }) => checkLimit(id, name, value, limit));
}

function checkLimit(id: string, name: string, value: string, limit: number): readonly Violation[] {
  const count = /^\s*\+?inf/i.test(value) ? Infinity : Number.parseInt(value, 10);
  if (!(count > warningShare * limit)) return [];
  const subject = `${id}: ${name}=${excerpt(value)}`;
  return count > limit
    ? [
        invalid(
          ['instances.tooMany', id, name, excerpt(value), limit],
          `${subject} exceeds the limit of ${limit}`,
          `set ${name} to the number of instances that should run`,
        ),
      ]
    : [
        warning(
          ['instances.nearLimit', id, name, excerpt(value), limit],
          `${subject} is above 80 % of the limit of ${limit}`,
          'every instance slows down the policy engine',
        ),
      ];
}

const counts = ['replicas', 'replicas-per-host', 'promoted-max', 'masters'];
const containerAttributes = [...counts, 'image', 'network', 'run-command', 'options'];
const networkAttributes = ['ip-range-start', 'control-port', 'host-interface', 'host-netmask', 'add-host'];
const portAttributes = ['id', 'port', 'internal-port', 'range'];
const storageAttributes = ['id', 'source-dir', 'source-dir-root', 'target-dir', 'options'];

function bundleViolations({ id, container, network = {}, ports, storage }: Bundle): readonly Violation[] {
  const unknown = (given: Readonly<Record<string, string>>, known: readonly string[]): readonly Violation[] =>
    Object.keys(given)
      .filter((name) => !known.includes(name))
      .map((name) => {
        const near = nearest(name, known);
        const text = `${id}: ${excerpt(name)} is not an attribute of a bundle and has no effect`;
        return near === undefined
          ? warning(['bundle.unknownAttribute', id, excerpt(name)], text, `use one of ${known.join(', ')}`)
          : invalid(['bundle.unknownAttribute', id, excerpt(name)], text, `did you mean ${near}?`);
      });
  return [
    ...counts.flatMap((name) => {
      const value = container[name];
      if (value === undefined) return [];
      if (!/^\s*\+?\d+\s*$/.test(value))
        return [
          invalid(
            ['bundle.invalidCount', id, name, excerpt(value)],
            `${id}: ${name}=${excerpt(value)} is not a whole number`,
            `write for example ${name}=2`,
          ),
        ];
      return name === 'replicas-per-host' ? [] : checkLimit(id, name, value, bundleReplicasMax);
    }),
    ...unknown(container, containerAttributes),
    ...unknown(network, networkAttributes),
    ...ports.flatMap((mapping) => unknown(mapping, portAttributes)),
    ...storage.flatMap((mapping) => unknown(mapping, storageAttributes)),
  ];
}
