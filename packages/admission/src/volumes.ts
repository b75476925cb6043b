/**
 * Only the `service` commands change a replicated volume. Its definition and its record describe what is on the disks, and only
 * those commands change the disks as well. No override applies, because restoring a backup always uses one.
 */
import {
  allPrimitives,
  type Cib,
  type Configuration,
  type ConfigurationRecord,
  isServiceProcedure,
  isSoleCopyForced,
  resourcesWithin,
  servicesOfConfiguration,
  soleCopyId,
  soleCopyOf,
  type Volume,
  volumesOf,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { error, type Violation } from './lint/violation.ts';
import { isColocatedWithVolume, isOrderedAfterVolume } from './lint/volumes.ts';

export interface ChangeOrigin {
  /** The text that the history will record. */
  readonly command: string;
  /** Absent: a removed volume is not recognized. */
  readonly history?: readonly Pick<ConfigurationRecord, 'inverse'>[];
}

export function volumeViolations(
  before: Cib,
  after: Cib,
  { command, history = [] }: ChangeOrigin,
): readonly Violation[] {
  if (command.startsWith('service ') || isServiceStep(before, after)) return [];
  const [old, next] = [before.configuration, after.configuration];
  const [live, wanted] = [volumesOf(old), volumesOf(next)];
  const changed = live.flatMap((volume) => {
    const successor = wanted.find(({ name }) => name === volume.name);
    if (successor === undefined) return deletion(old, volume);
    return [...redefinition(old, volume, successor), ...separation(old, next, volume, successor)];
  });
  const added = wanted.filter(({ name }) => !live.some((one) => one.name === name));
  const violations = [...changed, ...added.flatMap((volume) => revival(volume, history))];
  return violations.length > 0 ? violations : wanted.flatMap((volume) => recordChange(old, next, volume, command));
}

/** A procedure commits its progress together with each edit. Its command may have been masked. */
function isServiceStep({ status: { procedure: from } }: Cib, { status: { procedure: to } }: Cib): boolean {
  if (from === undefined || from.runId !== to?.runId) return false;
  return isServiceProcedure(from) && from.data?.['progress'] !== to.data?.['progress'];
}

const serviceOf = (configuration: Configuration, { clone }: Volume) =>
  servicesOfConfiguration(configuration).find(({ tops }) => tops.includes(clone));

const serviceCommand = (configuration: Configuration, volume: Volume, verb: string): string =>
  sh`systole service ${verb} ${serviceOf(configuration, volume)?.name ?? volume.name}`;

const deletion = (live: Configuration, volume: Volume): Violation =>
  error(
    volume.clone,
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
    error(primitive, `this change would ${effect} the replicated volume ${name}`, advice);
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
  const servers = serviceOf(live, from)?.servers ?? [];
  const exposed = allPrimitives(next.resources).filter(({ id }) => lost.includes(id) && servers.includes(id));
  if (after.length > 0 && exposed.length === 0) return [];
  return [
    error(
      from.clone,
      exposed.length === 0
        ? `this change would leave the replicated volume ${from.name} without its service`
        : `this change would let ${exposed.map(({ id }) => id).join(', ')} start without the replicated volume ${from.name}`,
      `keep the service and its colocation and order with ${from.clone}, or run: ${serviceCommand(live, from, 'remove')}`,
    ),
  ];
}

/** A rebuilt cluster has no history of the disks, so it accepts the volume. */
function revival(volume: Volume, history: NonNullable<ChangeOrigin['history']>): readonly Violation[] {
  const isKnown = history.some(({ inverse }) => {
    const text = JSON.stringify(inverse.edits);
    return volume.copies.some(({ id }) => text.includes(`,${id},`));
  });
  if (!isKnown) return [];
  return [
    error(
      volume.clone,
      `this change would bring back the removed volume ${volume.name}, whose disks may no longer have the current data`,
      `leave out ${volume.clone} and its service, and add them again: ${sh`systole service add ${volume.name}`} … --data DIRECTORY --disk DEVICE`,
    ),
  ];
}

/**
 * The agent creates and deletes the record with `cibadmin`. It never transfers it to the other node, and never turns it into a
 * permission to promote an outdated copy.
 */
function recordChange(live: Configuration, next: Configuration, volume: Volume, command: string): readonly Violation[] {
  const [from, to] = [soleCopyOf(live, volume), soleCopyOf(next, volume)];
  const isHolderAllowed =
    from === to ||
    (from === undefined && command.startsWith('cibadmin --create')) ||
    (to === undefined && command.startsWith('cibadmin --delete'));
  if (isHolderAllowed && (isSoleCopyForced(live, volume) || !isSoleCopyForced(next, volume))) return [];
  const id = soleCopyId(volume.name);
  return [
    error(
      id,
      `this change would alter the constraint ${id}, in which the cluster records the only current copy of ${volume.name}`,
      `${from === undefined ? 'leave it out' : 'keep it unchanged'}; to promote an outdated copy, run: ${serviceCommand(next, volume, 'promote')} NODE`,
    ),
  ];
}
