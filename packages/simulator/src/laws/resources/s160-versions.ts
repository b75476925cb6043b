/**
 * S160: a service starts only with a whole version that is current or on trial, unless no other member has one. S161: after the faults,
 * every disk and every running instance has the current version. S162: a version alone, good or bad, does not interrupt a hot standby,
 * and a release does not move a single instance. S163: a release becomes current only after its test, and its `--once` never runs twice.
 */
import { type Cib, resourceIdOf, type VersionKind, versionKinds, versionsOf } from '@systole/cib';
import { rolloutsIn } from '@systole/services/versions/rollouts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

/** A start may have been ordered just before a version was withdrawn, or its installation began. */
const NOTICE_MS = 2000;
const initial = 'none';

export function versionLaws({ resources, nodes }: ClusterSettings): readonly Law[] {
  const name = resources.find(({ service }) => service?.hasFiles === true)?.id;
  if (name === undefined) return [];
  const [server, machines] = [serverOf(resources, name), firstMachines(nodes)];
  const address = resources.find(({ follows }) => follows === name)?.id;
  const cibs = new Map<number, Cib>();
  /** By `MACHINE KIND`. */
  const [disks, loaded] = [new Map<string, string>(), new Map<string, string>()];
  /** By `MACHINE KIND`, when the disk last had an acceptable version. */
  const acceptableAt = new Map<string, number>();
  let [isUndisturbed, hasFiles] = [true, false];
  /** Where the server has last started. */
  let home: number | undefined;
  /** By version, the machines on which its test has passed. */
  const tested = new Map<string, Set<number>>();
  const [migrated, committed] = [new Set<string>(), new Set([initial])];

  const currentOn = (machine: number, kind: VersionKind): string => {
    const cib = cibs.get(machine);
    return (cib && versionsOf(cib.configuration).get(name)?.[kind]) ?? initial;
  };
  /** A machine can only act on its own CIB. */
  const isAcceptable = (machine: number, kind: VersionKind, judge = machine): boolean => {
    const cib = cibs.get(judge);
    const trials = (cib === undefined ? [] : rolloutsIn(cib)).map(({ version }) => version);
    return [currentOn(judge, kind), ...trials].includes(disks.get(`${machine} ${kind}`) ?? initial);
  };
  const runs = (world: TrueWorld, machine: number, id: string | undefined): boolean =>
    world.running(machine).some(({ instance }) => resourceIdOf(instance) === id);
  const noteAcceptable = (machine: number, now: number): void => {
    for (const kind of versionKinds) if (isAcceptable(machine, kind)) acceptableAt.set(`${machine} ${kind}`, now);
  };

  const starts: Law['see'] = (event, world) => {
    // A node that learns of a version by joining gets no such allowance.
    const previous = event.type === 'cib' ? cibs.get(event.machine) : undefined;
    if (event.type === 'version' || (event.type === 'cib' && previous !== undefined && rolloutsIn(previous).length > 0))
      noteAcceptable(event.machine, world.now);
    if (event.type === 'cib') cibs.set(event.machine, event.cib);
    if (event.type === 'version') {
      const key = `${event.machine} ${event.kind}`;
      if (event.what === 'installed') disks.set(key, event.version);
      else if (event.what === 'reloaded') loaded.set(key, disks.get(key) ?? initial);
    }
    if (event.type !== 'service' || event.resource !== server || event.after !== 'starting') return undefined;
    const { machine } = event;
    for (const kind of versionKinds) loaded.set(`${machine} ${kind}`, disks.get(`${machine} ${kind}`) ?? initial);
    const kind = versionKinds.find(
      (one) => !isAcceptable(machine, one) && world.now > (acceptableAt.get(`${machine} ${one}`) ?? 0) + NOTICE_MS,
    );
    const isMember = (other: number): boolean =>
      world.isPowered(other) &&
      cibs
        .get(machine)
        ?.status.nodes.some(
          (one) => one.name === world.nameOf(other) && one.inCluster === 'true' && one.join === 'member',
        ) === true;
    const better = machines.find(
      (other) => kind !== undefined && isMember(other) && isAcceptable(other, kind, machine),
    );
    if (kind === undefined || better === undefined) return undefined;
    return `${server} starts on ${world.nameOf(machine)} with the ${kind} ${disks.get(`${machine} ${kind}`) ?? initial}, although ${world.nameOf(better)} is current`;
  };

  const converges: Law['see'] = (event, world) => {
    if (event.type !== 'quiet') return undefined;
    for (const machine of machines.filter((one) => world.isPowered(one)))
      for (const kind of versionKinds) {
        const [key, current] = [`${machine} ${kind}`, currentOn(machine, kind)];
        const [disk = initial, running = initial] = [
          disks.get(key),
          runs(world, machine, server) ? loaded.get(key) : current,
        ];
        if (disk !== current || running !== current)
          return `${world.nameOf(machine)} has the ${kind} ${disk} and runs ${running}, but ${current} is current`;
      }
    return undefined;
  };

  const serves: Law['see'] = (event, world) => {
    if (event.type === 'quiet') isUndisturbed = false;
    if (event.type === 'fault')
      isUndisturbed &&= event.fault.kind === 'operator' && event.fault.command.type === 'version';
    if (event.type === 'version' && event.kind === 'files') hasFiles = true;
    if (event.type === 'service' && event.resource === server && event.after === 'starting') {
      const from = home ?? event.machine;
      home = event.machine;
      if (isUndisturbed && address === undefined && !hasFiles && from !== home)
        return `a release has moved ${server} from ${world.nameOf(from)} to ${world.nameOf(home)}`;
    }
    if (!isUndisturbed || address === undefined) return undefined;
    const isStopped = event.type === 'service' && event.resource === server && event.after === 'stopping';
    const isReplaced = event.type === 'version' && event.kind === 'release' && event.version === 'mixed';
    return (isStopped || isReplaced) && runs(world, event.machine, address)
      ? `${server} is ${isStopped ? 'stopped' : 'replaced'} on ${world.nameOf(event.machine)}, which still has ${address}`
      : undefined;
  };

  const proves: Law['see'] = (event, world) => {
    if (event.type === 'version' && event.what === 'tested')
      tested.getOrInsert(event.version, new Set()).add(event.machine);
    if (event.type === 'version' && event.what === 'migrated') {
      if (migrated.has(event.version))
        return `the --once of ${event.version} runs again on ${world.nameOf(event.machine)}`;
      migrated.add(event.version);
    }
    const version = event.type === 'cib' ? versionsOf(event.cib.configuration).get(name)?.release : undefined;
    if (version === undefined || committed.has(version)) return undefined;
    committed.add(version);
    const passed = tested.get(version);
    if (passed === undefined) return `the release ${version} is current, but has never passed its test`;
    // After a fault, the cluster may not know yet of an instance that has just started.
    const untested = machines.find((one) => isUndisturbed && runs(world, one, server) && !passed.has(one));
    return untested === undefined
      ? undefined
      : `the release ${version} is current, but untested on ${world.nameOf(untested)}`;
  };

  return [
    {
      id: 'S160',
      statement: 'a service starts only with its current version, unless no other member has that',
      see: starts,
    },
    { id: 'S161', statement: 'every node ends up with the current version, and runs it', see: converges },
    {
      id: 'S162',
      statement: 'a new version does not interrupt a hot standby, and a release causes no failover',
      see: serves,
    },
    {
      id: 'S163',
      statement: 'a release becomes current only after its test, and its --once runs at most once',
      see: proves,
    },
  ];
}
