/**
 * Only the `service` commands of its own service change a replicated volume. Its definition describes what is on the disks, and only
 * those commands change the disks as well. No override applies, because restoring a backup always uses one.
 */
import {
  allPrimitives,
  type Configuration,
  type Origin,
  resourcesWithin,
  serviceOfVolume,
  type Volume,
  volumesOf,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { error, type Violation } from './lint/violation.ts';
import { isColocatedWithVolume, isOrderedAfterVolume } from './lint/volumes.ts';

export interface ChangeSource {
  readonly origin: Origin;
  /** The configurations in the history. Absent: a removed volume is not recognized. */
  readonly earlier?: () => Iterable<Configuration>;
}

/** Whether a command of the volume's own service makes the change. A volume keeps its name when its service is renamed. */
export const isOwnVolume = (configurations: readonly Configuration[], volume: Volume, origin: Origin): boolean =>
  origin.type === 'service' &&
  (volume.name === origin.service ||
    configurations.some((one) => serviceOfVolume(one, volume)?.name === origin.service));

export function volumeViolations(
  old: Configuration,
  next: Configuration,
  { origin, earlier = () => [] }: ChangeSource,
): readonly Violation[] {
  const guarded = (configuration: Configuration) =>
    volumesOf(configuration).filter((volume) => !isOwnVolume([old, next], volume, origin));
  const [live, wanted] = [guarded(old), guarded(next)];
  const changed = live.flatMap((volume) => {
    const successor = volumesOf(next).find(({ name }) => name === volume.name);
    if (successor === undefined) return deletion(old, volume);
    return [...redefinition(old, volume, successor), ...separation(old, next, volume, successor)];
  });
  const added = wanted.filter(({ name }) => !volumesOf(old).some((one) => one.name === name));
  return [...changed, ...added.flatMap((volume) => revival(volume, earlier()))];
}

export const serviceCommand = (configuration: Configuration, volume: Volume, verb: string): string =>
  sh`systole service ${verb} ${serviceOfVolume(configuration, volume)?.name ?? volume.name}`;

const deletion = (live: Configuration, volume: Volume): Violation =>
  error(
    ['volume.deleted', volume.clone],
    `this change would delete the replicated volume ${volume.name}, and leave its data on unmounted disks`,
    `keep ${volume.clone} in the configuration, or remove the service and copy its data back: ${serviceCommand(live, volume, 'remove')}`,
  );

/** A copy's address and device path may change, because the ID identifies the disk. */
const disksOf = ({ copies }: Volume): string =>
  copies
    .map(({ node, id }) => `${node},${id}`)
    .toSorted()
    .join(' ');

function redefinition(live: Configuration, from: Volume, to: Volume): readonly Violation[] {
  const { name, primitive } = from;
  const refusal = (effect: string, advice: string): Violation =>
    error(['volume.changed', primitive, effect], `this change would ${effect} the replicated volume ${name}`, advice);
  const violations: Violation[] = [];
  if (disksOf(from) !== disksOf(to))
    violations.push(
      refusal(
        'switch the disks of',
        `keep the current value of the parameter copies, or run: ${serviceCommand(live, from, 'replace-disk')} NODE DEVICE`,
      ),
    );
  if (from.directories.toSorted().join(':') !== to.directories.toSorted().join(':'))
    violations.push(
      refusal(
        'alter the directories of',
        `keep directories=${from.directories.join(':')}, or run ${serviceCommand(live, from, 'remove')} and add the service again`,
      ),
    );
  if (to.sizeMib < from.sizeMib)
    violations.push(refusal('shrink', `keep size=${from.sizeMib}, because a volume can only grow`));
  // The command tests the nodes and the network first, and a file that omits a parameter must not remove a protection.
  for (const setting of ['encrypt', 'strict'] as const) {
    const [isOn, wasOn] = [to[setting] === true, from[setting] === true];
    if (isOn !== wasOn)
      violations.push(
        refusal(
          `turn ${isOn ? 'on' : 'off'} the ${setting === 'strict' ? 'strict mode' : 'encryption'} of`,
          `keep ${setting}=${wasOn}, or run: ${serviceCommand(live, from, 'set')} --${isOn ? '' : 'no-'}${setting}`,
        ),
      );
  }
  return violations;
}

/** The primitives that can run only where and while the volume is mounted. */
function usersOf(configuration: Configuration, volume: Volume): readonly string[] {
  const users = configuration.resources.filter((resource) => {
    const ids = resourcesWithin(resource).map(({ id }) => id);
    return (
      isColocatedWithVolume(configuration, resource.id, volume) && isOrderedAfterVolume(configuration, ids, volume)
    );
  });
  return allPrimitives(users).map(({ id }) => id);
}

function separation(live: Configuration, next: Configuration, from: Volume, to: Volume): readonly Violation[] {
  const [before, after] = [usersOf(live, from), usersOf(next, to)];
  const lost = before.filter((id) => !after.includes(id));
  if (lost.length === 0) return [];
  const servers = serviceOfVolume(live, from)?.servers ?? [];
  const exposed = allPrimitives(next.resources).filter(({ id }) => lost.includes(id) && servers.includes(id));
  if (after.length > 0 && exposed.length === 0) return [];
  return [
    error(
      ['volume.detached', from.clone],
      exposed.length === 0
        ? `this change would leave the replicated volume ${from.name} without its service`
        : `this change would let ${exposed.map(({ id }) => id).join(', ')} start without the replicated volume ${from.name}`,
      `keep the service and its colocation and order with ${from.clone}, or run: ${serviceCommand(live, from, 'remove')}`,
    ),
  ];
}

/** A rebuilt cluster has no history of the disks, so it accepts the volume. */
function revival(volume: Volume, earlier: Iterable<Configuration>): readonly Violation[] {
  const isKnown = Iterator.from(earlier)
    .flatMap((configuration) => volumesOf(configuration).flatMap(({ copies }) => copies))
    .some(({ id }) => volume.copies.some((copy) => copy.id === id));
  if (!isKnown) return [];
  return [
    error(
      ['volume.restored', volume.clone],
      `this change would bring back the removed volume ${volume.name}, whose disks may no longer have the current data`,
      `leave out ${volume.clone} and its service, and add them again: ${sh`systole service add ${volume.name}`} … --data DIRECTORY --disk DEVICE`,
    ),
  ];
}
