/**
 * Generates a plan from a seed before the run starts. This is swarm testing: each seed chooses which kinds of fault
 * occur at all and how often, as well as the cluster's size and resources.
 */
import { byNumber, defined } from '@systole/kernel';
import { between, draw, pick, share } from '../determinism/random-choices.ts';
import { carelessFoundersFor, carelessPlan } from './careless-operator.ts';
import { clientProbePlan } from './client-probes.ts';
import { withClusterStops } from './cluster-stops.ts';
import { combinedServicesPlan } from './combined-services.ts';
import { withDegradedPrelude } from './degraded-machines.ts';
import { deployPlan } from './deploys.ts';
import { failingApplicationsPlan, failingChecksPlan } from './failing-applications.ts';
import { failoverPlan } from './failovers.ts';
import { fastFailoverPlan } from './fast-failover.ts';
import type { AgentFault, Fault, FaultKind, NetworkConditions } from './fault.ts';
import type { FaultPlan, PlanEntry } from './fault-plan.ts';
import { withDefaultGraceShare, withGrace } from './grace.ts';
import { leavesNodesAbleToStop } from './harmless-faults.ts';
import { hotStandbyPlan } from './hot-standby.ts';
import { withLongTimeouts } from './long-operations.ts';
import { bundleId, firstGuest, firstMachines, firstRemote } from './machine-numbers.ts';
import { foundersFor, withMemberChanges, withSpares } from './member-changes.ts';
import { mistakenOperatorPlan } from './mistaken-operator.ts';
import type { OperatorCommand } from './operator-command.ts';
import { powerFaultPlan, withDeadMachines } from './power-faults.ts';
import { quorumChangePlan } from './quorum-changes.ts';
import { rareFaultsFor } from './rare-faults.ts';
import { rebootPlan } from './reboots.ts';
import { remoteFaultsFor } from './remote-faults.ts';
import { rollingRestartPlan } from './rolling-restarts.ts';
import {
  type ClusterSettings,
  containersOf,
  fenceDelays,
  hasArbiter,
  hintKinds,
  outsideMachines,
  primitivesOf,
  type ResourceSettings,
  withFileSystemResource,
} from './settings.ts';
import { adaptedTo, situationFor, withSituation } from './situations.ts';
import type { PlanLimits } from './variations.ts';
import { databasePlan } from './databases.ts';
import { volumePlan } from './volumes.ts';
import { watchdogFaultPlan } from './watchdog-faults.ts';
import { withUnconditionalWitness } from './witness-faults.ts';

const WITNESS_SHARE = 0.06;
const FENCE_DISKS_SHARE = 0.05;

export const quickLimits: PlanLimits = { faultsMs: 30_000, nodesMax: 5 };
export const soakLimits: PlanLimits = { faultsMs: 300_000, nodesMax: 16 };

export function planFor(seed: number, limits: PlanLimits = quickLimits): FaultPlan {
  if (limits.hasMistakes === true) return mistakenOperatorPlan(seed, settingsFor(seed, limits));
  if (limits.isCareless === true) {
    const witness = defined({ witness: limits.witness });
    return carelessPlan(seed, settingsFor(seed, { ...quickLimits, ...witness }, carelessFoundersFor(seed)));
  }
  if (limits.hasServices === true) return withDefaultGraceShare(combinedServicesPlan(seed, limits));
  if (limits.hasPowerFaults === true) return powerFaultPlan(seed);
  if (limits.hasReboots === true) return rebootPlan(seed);
  if (limits.isSelfHealing === true) return failingApplicationsPlan(seed);
  if (limits.hasHealthChecks === true) return failingChecksPlan(seed);
  if (limits.hasDeploys === true) return deployPlan(seed);
  if (limits.hasRolls === true) return withDefaultGraceShare(rollingRestartPlan(seed));
  if (limits.hasDatabase === true) return databasePlan(seed);
  if (limits.hasVolume === true) return volumePlan(seed);
  if (limits.hasFastFailover === true) return withDefaultGraceShare(fastFailoverPlan(seed));
  if (limits.hasClients === true) return clientProbePlan(seed);
  if (limits.hasHotStandby === true) return withDefaultGraceShare(hotStandbyPlan(seed));
  if (limits.hasWatchdogFaults === true) return withDefaultGraceShare(watchdogFaultPlan(seed));
  if (limits.changesQuorum === true) return quorumChangePlan(seed);
  if (limits.isFailover === true) return failoverPlan(seed);
  const isResized = limits.isResized === true;
  const situation = limits.hasSituation === true && !isResized ? situationFor(seed, limits) : undefined;
  const outsiders = situation?.isMembersOnly === true ? { hasRemotes: false, hasGuests: false, hasBundles: false } : {};
  const chosen = isResized
    ? withSpares(settingsFor(seed, limits, foundersFor(seed)))
    : settingsFor(seed, { ...limits, ...outsiders }, Math.max(sizeFor(seed, limits), situation?.nodesMin ?? 1));
  const settings = withLongTimeouts(seed, situation === undefined ? chosen : adaptedTo(situation, chosen, seed));
  const faultsMs = between(Math.floor(limits.faultsMs / 3), limits.faultsMs, seed, 'faultsMs');
  const enabled = faultKinds.filter((kind) => share(seed, 'enabled', kind) < 0.45);
  const meanGap = between(800, 6000, seed, 'gap');
  const entries: PlanEntry[] = [];
  let at = between(0, 2000, seed, 'first');
  for (let index = 0; at < faultsMs && enabled.length > 0; index += 1) {
    const kind = pick(enabled, seed, 'kind', index);
    const fault = faultFor(kind, seed, index, settings);
    if (fault !== undefined) entries.push({ at, fault });
    at += between(1, 2 * meanGap, seed, 'next', index);
  }
  const rare = rareFaultsFor(seed, settings, {
    faultsMs,
    always: [
      ...(limits.isReconfigured === true ? ['reconfiguration'] : []),
      ...(limits.hasMigrations === true ? ['interruptedMigration'] : []),
      ...(limits.hasCopies === true ? ['copied'] : []),
      ...(limits.hasOutdated === true ? ['outdated'] : []),
      ...(limits.hasDevices === true ? ['votePassedOn'] : []),
    ],
  });
  const outside = outsideMachines(settings);
  const ofRemotes = remoteFaultsFor(seed, settings, outside, faultsMs);
  const all = [...entries, ...rare, ...ofRemotes].toSorted((a, b) => byNumber(a.at, b.at));
  const kept = limits.isUnfenced === true ? all.filter(({ fault }) => leavesNodesAbleToStop(fault)) : all;
  const random = withDeadMachines({ seed, settings, faultsMs, entries: kept });
  const plain = situation === undefined ? random : withSituation(random, situation);
  const isPlain = situation === undefined && limits.isStopped !== true;
  const plan = isResized
    ? withMemberChanges(plain)
    : withDefaultGraceShare(
        withGrace(isPlain ? withPreludes(plain) : withDegradedPrelude(plain), limits.hasGrace === true),
      );
  const stopped = limits.isStopped === true ? withClusterStops(plan) : plan;
  // A drain and `cluster stop --all` unmount the file system by stopping its resource.
  const needsResource = settings.locks === true && (isResized || limits.isStopped === true);
  return needsResource ? { ...stopped, settings: withFileSystemResource(stopped.settings) } : stopped;
}

/** A seed gets at most one prelude, because each assumes that it comes first. */
function withPreludes(plan: FaultPlan): FaultPlan {
  const degraded = withDegradedPrelude(plan);
  return degraded === plan ? withUnconditionalWitness(plan) : degraded;
}

/** The other kinds are generated elsewhere, as rare or remote faults. */
const faultKinds = [
  'crash',
  'power',
  'powerAll',
  'pause',
  'leave',
  'partition',
  'cut',
  'linkDown',
  'clog',
  'swizzle',
  'weather',
  'multicastLost',
  'mtu',
  'replay',
  'clockStep',
  'clockSkew',
  'starved',
  'upgrade',
  'arbiterDown',
  'arbiterCut',
  'diskFull',
  'diskSlow',
  'agent',
  'serviceDies',
  'fence',
  'operator',
] as const satisfies readonly FaultKind[];
type RandomFaultKind = (typeof faultKinds)[number];

function sizeFor(seed: number, { nodesMax }: PlanLimits): number {
  const size = share(seed, 'nodes');
  const wanted =
    size < 0.03 ? 1 : size < 0.18 ? 2 : size < 0.6 ? 3 : size < 0.75 ? 4 : size < 0.97 ? 5 : size < 0.99 ? 7 : 16;
  return Math.min(wanted, nodesMax);
}

function settingsFor(seed: number, limits: PlanLimits, nodes = sizeFor(seed, limits)): ClusterSettings {
  const remotes = limits.hasRemotes === true ? between(1, 4, seed, 'remotes') : 0;
  const guests = guestsFor(seed, nodes, limits);
  const kinds: readonly ClusterSettings['quorum'][] =
    nodes === 2
      ? ['twoNode', 'twoNode', 'tieBreaker', 'majority', 'arbiter']
      : [
          ...(['majority', 'majority', 'majority', 'waitForAll', 'tieBreaker', 'lastManStanding'] as const),
          ...(nodes % 2 === 0 ? (['arbiter', 'arbiter'] as const) : []),
          'arbiterLast',
        ];
  return {
    nodes,
    links: share(seed, 'links') < 0.75 || limits.hasCorosync === true ? 1 : 2,
    multicast: share(seed, 'multicast') < 0.6 || limits.hasCorosync === true,
    ...(limits.hasCorosync === true ? { corosync: true } : {}),
    fencing: share(seed, 'fencing') < 0.93 && limits.isUnfenced !== true,
    ...(share(seed, 'watchdog') < 0.1 ? { watchdog: true } : {}),
    ...(share(seed, 'fenceDevices') < 0.3 ? { fenceDevices: 1 } : {}),
    ...(share(seed, 'fenceDelay') < 0.3 ? { fenceDelay: pick(fenceDelays, seed, 'fenceDelayKind') } : {}),
    ...fenceDisksFor(seed, limits),
    noQuorumPolicy: pick(['stop', 'stop', 'stop', 'freeze', 'demote', 'suicide'] as const, seed, 'policy'),
    ...(limits.ignoresQuorum === true ? { noQuorumPolicy: 'ignore' } : {}),
    quorum: nodes === 1 ? 'majority' : pick(kinds, seed, 'quorum'),
    ...deviceFor(seed, nodes, limits),
    ...(share(seed, 'hints') < 0.6 ? { hints: pick(hintKinds, seed, 'hintKind') } : {}),
    ...(remotes === 0 ? {} : { remotes }),
    resources: [
      ...guests,
      ...bundlesFor(seed, limits),
      ...[...resourcesFor(seed, nodes), ...virtualMachinesFor(seed, nodes, limits)].map((one, index) =>
        guests.length > 0 && share(seed, 'inGuest', index) < 0.6
          ? { ...one, prefers: firstGuest + between(1, guests.length, seed, 'inWhichGuest', index) }
          : remotes > 0 && share(seed, 'onRemote', index) < 0.6
            ? { ...one, prefers: firstRemote + between(1, remotes, seed, 'onWhichRemote', index) }
            : one,
      ),
    ],
    loadMs: share(seed, 'load') < 0.7 ? between(100, 2000, seed, 'loadMs') : 0,
    isSealed: share(seed, 'sealed') < 0.05,
    ...(share(seed, 'spelling') < 0.3 ? { spellingSeed: seed } : {}),
    ...(limits.hasAlerts === true ? { alerts: true } : {}),
    ...(limits.hasLocks === true ? { locks: true } : {}),
    ...(limits.hasLossDrill === true ? { lossDrill: true } : {}),
  };
}

/**
 * Gives a few clusters a witness instead of their other quorum settings. A cluster that must have a device and has no
 * witness gets an arbiter.
 */
function deviceFor(seed: number, nodes: number, limits: PlanLimits): Partial<ClusterSettings> {
  const hasWitness = limits.witness !== undefined || share(seed, 'witness') < WITNESS_SHARE;
  if (nodes === 1 || (!hasWitness && limits.hasDevices !== true)) return {};
  const quorum = nodes % 2 === 1 || share(seed, 'witnessOfTheLast') < 0.5 ? 'arbiterLast' : 'arbiter';
  if (!hasWitness) return { quorum };
  return { quorum, witness: limits.witness ?? pick(['disk', 'http'] as const, seed, 'witnessKind') };
}

/** Makes a few clusters fence through shared disks instead of their other fencing. */
function fenceDisksFor(seed: number, { hasFenceDisks = false }: PlanLimits): Partial<ClusterSettings> {
  if (!hasFenceDisks && share(seed, 'fenceDisks') >= FENCE_DISKS_SHARE) return {};
  return { watchdog: false, fenceDisks: pick([1, 3] as const, seed, 'fenceDisksCount') };
}

function resourcesFor(seed: number, nodes: number): readonly ResourceSettings[] {
  const count = between(1, 5, seed, 'resources');
  const resources: ResourceSettings[] = [];
  for (let index = 0; index < count; index += 1) {
    const kind = pick(
      ['primitive', 'primitive', 'primitive', 'group', 'clone', 'promotable'] as const,
      seed,
      'kindOf',
      index,
    );
    const id = `${kind === 'primitive' ? 'web' : kind}${index}`;
    const before = resources.find((resource) => resource.kind === 'primitive');
    resources.push({
      id,
      kind,
      members: kind === 'group' ? [`${id}-a`, `${id}-b`] : [],
      stickiness: pick([0, 1, 100], seed, 'stickiness', index),
      migrationThreshold: pick([0, 1, 3], seed, 'threshold', index),
      ...(share(seed, 'prefers', index) < 0.4 ? { prefers: between(1, nodes, seed, 'prefersNode', index) } : {}),
      ...(kind === 'primitive' && before !== undefined && share(seed, 'with', index) < 0.3 ? { with: before.id } : {}),
    });
  }
  return resources;
}

function virtualMachinesFor(seed: number, nodes: number, { hasMigrations }: PlanLimits): readonly ResourceSettings[] {
  if (hasMigrations !== true) return [];
  const prefers = share(seed, 'vmPrefers') < 0.5 ? { prefers: between(1, nodes, seed, 'vmPrefersNode') } : {};
  const stickiness = pick([0, 1, 100], seed, 'vmStickiness');
  return [{ id: 'vm', kind: 'primitive', members: [], stickiness, migrationThreshold: 0, migrates: true, ...prefers }];
}

function bundlesFor(seed: number, { hasBundles }: PlanLimits): readonly ResourceSettings[] {
  if (hasBundles !== true) return [];
  return [
    {
      id: bundleId,
      kind: pick(['clone', 'promotable', 'promotable'] as const, seed, 'bundleKind'),
      members: [],
      stickiness: pick([0, 1, 100], seed, 'bundleStickiness'),
      migrationThreshold: pick([0, 1, 3], seed, 'bundleThreshold'),
      replicas: between(1, 3, seed, 'replicas'),
    },
  ];
}

function guestsFor(seed: number, nodes: number, { hasGuests }: PlanLimits): readonly ResourceSettings[] {
  if (hasGuests !== true) return [];
  return Array.from({ length: between(1, 2, seed, 'guests') }, (_, index) => ({
    id: `machine${index}`,
    kind: 'primitive',
    members: [],
    stickiness: pick([0, 1, 100], seed, 'guestStickiness', index),
    migrationThreshold: pick([0, 0, 3], seed, 'guestThreshold', index),
    migrates: share(seed, 'guestMigrates', index) < 0.5,
    guest: firstGuest + 1 + index,
    ...(share(seed, 'guestPrefers', index) < 0.5
      ? { prefers: between(1, nodes, seed, 'guestPrefersNode', index) }
      : {}),
  }));
}

function faultFor(kind: RandomFaultKind, seed: number, index: number, settings: ClusterSettings): Fault | undefined {
  const all = firstMachines(settings.nodes);
  const node = pick(all, seed, 'node', index);
  const services = [...primitivesOf(settings.resources), ...settings.resources.flatMap(containersOf)];
  const resource = pick(services, seed, 'resource', index);
  const forMs = durationFor(seed, index);
  const several = settings.nodes > 1;
  const side = (): readonly number[] => {
    const chosen = all.filter((each) => share(seed, 'side', index, each) < 0.5);
    return chosen.length === 0 || chosen.length === all.length ? [node] : chosen.toSorted(byNumber);
  };
  const others = all.filter((each) => each !== node);
  switch (kind) {
    case 'crash':
    case 'power':
    case 'leave':
    case 'diskFull':
      return { kind, node, forMs };
    case 'powerAll':
      return share(seed, 'all', index) < 0.3 ? { kind, forMs } : undefined;
    case 'pause':
      return { kind, node, forMs: pick([20, 100, 200, 400, 800, 2000, 5000, 15_000], seed, 'pause', index) };
    case 'partition':
    case 'clog':
      return several ? { kind, side: side(), forMs } : undefined;
    case 'cut': {
      if (!several) return undefined;
      const shape = pick(['pair', 'deaf', 'mute', 'isolate'] as const, seed, 'cut', index);
      if (shape === 'pair') return { kind, from: [node], to: [pick(others, seed, 'other', index)], forMs };
      if (shape === 'deaf') return { kind, from: others, to: [node], forMs };
      if (shape === 'mute') return { kind, from: [node], to: others, forMs };
      return { kind: 'partition', side: [node], forMs };
    }
    case 'swizzle': {
      const nodes = all
        .filter((each) => share(seed, 'swizzled', index, each) < 0.7)
        .toSorted((a, b) => byNumber(draw(seed, 'swizzleOrder', index, a), draw(seed, 'swizzleOrder', index, b)));
      const gapMs = pick([20, 100, 300, 1000], seed, 'swizzleGap', index);
      return several && nodes.length > 0 ? { kind, nodes, gapMs, forMs: Math.min(forMs, 5000) } : undefined;
    }
    case 'linkDown':
      return settings.links > 1
        ? { kind, link: between(0, settings.links - 1, seed, 'link', index), forMs }
        : undefined;
    case 'weather':
      return { kind, weather: weatherFor(seed, index), forMs };
    case 'multicastLost':
      return settings.multicast ? { kind, node, forMs } : undefined;
    case 'mtu':
      return { kind, bytes: pick([1300, 1400, 1450], seed, 'mtu', index), forMs };
    case 'replay':
      return { kind };
    case 'clockStep':
      return { kind, node, byMs: pick([-3_600_000, -60_000, -1500, 900, 60_000, 86_400_000], seed, 'step', index) };
    case 'clockSkew':
      return { kind, node, ppm: between(-200, 200, seed, 'skew', index) };
    case 'starved':
      return { kind, node, lagMs: pick([5, 20, 60, 150], seed, 'lag', index), forMs };
    case 'upgrade':
      return { kind, node, forMs: Math.min(forMs, 5000) };
    case 'arbiterDown':
      return hasArbiter(settings) ? { kind, forMs } : undefined;
    case 'arbiterCut':
      return hasArbiter(settings) ? { kind, side: side(), forMs } : undefined;
    case 'diskSlow':
      return { kind, node, flushMs: pick([5, 50, 500, 3000], seed, 'flush', index), forMs };
    case 'agent':
      return { kind, fault: agentFaultFor(seed, index, resource, node), forMs };
    case 'serviceDies':
      return { kind, resource };
    case 'fence': {
      const fault = pick(['fails', 'hangs', 'slow'] as const, seed, 'fenceKind', index);
      const device = settings.fenceDevices === 1 ? 'fence1' : pick(['fence1', 'fence2'], seed, 'device', index);
      return settings.fencing
        ? { kind, fault: { kind: fault, device, ...(share(seed, 'from', index) < 0.5 ? { from: node } : {}) }, forMs }
        : undefined;
    }
    case 'operator':
      return { kind, command: commandFor(seed, index, settings, node) };
  }
}

const durationFor = (seed: number, index: number): number =>
  pick([100, 300, 600, 1000, 2000, 5000, 10_000, 20_000], seed, 'for', index) + between(0, 200, seed, 'forMore', index);

function weatherFor(seed: number, index: number): NetworkConditions {
  return {
    loss: pick([0, 0.01, 0.05, 0.2], seed, 'w-loss', index),
    duplication: pick([0, 0.01, 0.1], seed, 'w-dup', index),
    spikes: pick([0, 0.01, 0.1], seed, 'w-spikes', index),
    spikeMs: pick([20, 100, 400], seed, 'w-spikeMs', index),
    corruption: pick([0, 0, 0.01], seed, 'w-corrupt', index),
  };
}

function agentFaultFor(seed: number, index: number, resource: string, node: number): AgentFault {
  return {
    kind: pick(['fails', 'hangs', 'slow', 'lies'] as const, seed, 'agentKind', index),
    resource,
    ...(share(seed, 'anyOperation', index) < 0.3
      ? {}
      : { operation: pick(['start', 'stop', 'monitor', 'promote', 'demote'], seed, 'agentOp', index) }),
    ...(share(seed, 'anywhere', index) < 0.4 ? {} : { machine: node }),
  };
}

function commandFor(seed: number, index: number, settings: ClusterSettings, node: number): OperatorCommand {
  const resource = pick(settings.resources, seed, 'commandOn', index).id;
  const type = pick(
    [
      ...(['standby', 'online', 'cleanUp', 'move', 'clear', 'stop', 'start', 'parameter'] as const),
      ...(['maintenance', 'maintenance', 'refresh', 'removeNode', 'fence', 'quorumProceed'] as const),
      // With an arbiter, key rotation is generated as a rare fault instead.
      ...(hasArbiter(settings) ? [] : (['rotateKey', 'rotateKey'] as const)),
    ],
    seed,
    'command',
    index,
  );
  switch (type) {
    case 'standby':
    case 'online':
    case 'removeNode':
      return { type, node };
    case 'maintenance': {
      const isOn = share(seed, 'maintained', index) < 0.6;
      return { type, isOn, ...(share(seed, 'ofOneNode', index) < 0.5 ? { node } : {}) };
    }
    case 'fence':
      return { type, node, action: share(seed, 'off', index) < 0.3 ? 'off' : 'reboot' };
    case 'quorumProceed':
    case 'rotateKey':
      return { type };
    case 'move':
      return { type, resource, node };
    case 'cleanUp':
    case 'refresh':
      return { type, resource: pick(primitivesOf(settings.resources), seed, 'commandOn', index) };
    case 'parameter':
      return { type, resource, value: index };
    default:
      return { type, resource };
  }
}
