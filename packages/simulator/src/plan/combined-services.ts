/**
 * Plans in which the features of services meet: a volume, a hot standby, `--needs`, hand-written constraints, and all commands.
 *
 * Each round has one or two commands, and most have a fault while those are running. One lost node in three stays off for longer than
 * a failover may take, so its return cannot hide a recovery that never happens.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault, portFaults, type Timed } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import type { OperatorCommand } from './operator-command.ts';
import { exclusiveService, statelessService } from './services.ts';
import { type ClusterSettings, hintKinds, plainSettings, type ResourceSettings, startupMs } from './settings.ts';
import type { PlanLimits } from './variations.ts';
import { volumeIds } from './volumes.ts';

const WIKI = volumeIds.name;
/** Until the first synchronization has finished, and the other nodes have reached each address. */
const WARM_MS = 10_000;
/** The outage budget of a round has expired before the next one begins. */
const ROUND_MS = 65_000;
const RETURN_MS = 30_000;
const STAYS_OFF_MS = 80_000;
const ROUNDS = 2;

/**
 * `wiki` has or gets the volume, and `web` is a hot standby. `shop` needs one of them. `backup` is older than `wiki`, and a
 * hand-written constraint ties it to the volume or to `wiki`.
 */
function servicesFor(seed: number, start: 'replicated' | 'local' | 'absent'): readonly ResourceSettings[] {
  const has = (what: string, chance: number): boolean => share(seed, what) < chance;
  const program = (name: string) => pick(['unit', 'command'] as const, seed, 'program', name);
  const warmUpMs = (name: string): number => pick([0, 2000], seed, 'warmUp', name);
  const hasWiki = start !== 'absent';
  const tie: ResourceSettings['tie'] =
    start === 'replicated' && has('backupOnVolume', 0.8)
      ? { kind: 'withPromoted', other: volumeIds.clone }
      : { kind: pick(['prefersAfter', 'avoids'] as const, seed, 'backupTie'), other: hasWiki ? WIKI : 'web' };
  return [
    exclusiveService('backup', { program: program('backup'), tie }),
    exclusiveService(WIKI, {
      program: 'unit',
      ip: '10.0.0.101',
      ...(has('wikiChecked', 0.7) && { warmUpMs: warmUpMs(WIKI) }),
      ...(start === 'local' && { prefers: 1 }),
      ...(!hasWiki && { isAbsent: true }),
    }),
    ...statelessService('web', {
      program: 'command',
      ip: '10.0.0.100',
      warmUpMs: warmUpMs('web'),
      ...(hasWiki && has('webNeeds', 0.3) && { needs: [WIKI] }),
    }),
    exclusiveService('shop', {
      program: program('shop'),
      ip: '10.0.0.102',
      warmUpMs: warmUpMs('shop'),
      needs: [hasWiki && has('shopNeedsWiki', 0.7) ? WIKI : 'web'],
      ...(has('shopAbsent', 0.25) && { isAbsent: true }),
    }),
  ];
}

function settingsFor(seed: number, limits: PlanLimits): ClusterSettings {
  const nodes = pick([2, 3, 3, 3, 4], seed, 'serviceNodes');
  const start = pick(
    ['replicated', 'replicated', 'replicated', 'replicated', 'local', 'absent'] as const,
    seed,
    'wiki',
  );
  return {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'arbiter' }),
    ...(share(seed, 'serviceWatchdog') < 0.4 && { watchdog: true }),
    ...((limits.hasGrace === true || share(seed, 'serviceGrace') < 0.3) && { graceMs: 15_000 }),
    ...(share(seed, 'hints') < 0.6 && { hints: pick(hintKinds, seed, 'hintKind') }),
    ...(limits.hasAlerts === true && { alerts: true }),
    volume: start === 'replicated' ? start : 'local',
    loadMs: 20_000,
    resources: servicesFor(seed, start),
  };
}

/** The commands that create what the cluster does not start with. */
function firstCommands({ resources, volume }: ClusterSettings, node: number): readonly OperatorCommand[] {
  const absent = resources.filter(({ service }) => service?.isAbsent === true).map(({ id }) => id);
  return [
    ...(volume === 'local' && !absent.includes(WIKI) ? [{ type: 'volume', node } as const] : []),
    ...absent.map((resource) => ({ type: 'service', verb: 'add', resource, node }) as const),
  ];
}

function commandFor(seed: number, key: string, node: number): OperatorCommand {
  const resource = pick([WIKI, WIKI, 'web', 'web', 'shop'], seed, 'commandOn', key);
  const set = { type: 'service', verb: 'set', resource, node } as const;
  const dataNode = between(1, 2, seed, 'dataNode', key);
  const commands: readonly OperatorCommand[] = [
    set,
    { ...set, resource: WIKI },
    { ...set, resource: WIKI },
    { ...set, isBroken: true },
    { ...set, isUnreachable: true },
    { ...set, resource: pick(['web', 'shop'], seed, 'dependent', key), needs: pick([[WIKI], []], seed, 'needs', key) },
    { type: 'deploy', resource, node },
    { type: 'deploy', resource: 'web', node },
    { type: 'begin', operation: 'restart', resource, node },
    { type: 'begin', operation: 'move', resource: WIKI, node: dataNode },
    { type: 'parameter', resource: 'web-server', value: between(1, 1000, seed, 'edit', key) },
    { type: 'volume', node, replaces: dataNode },
    { type: 'service', verb: 'remove', resource: 'backup', node },
    { type: 'service', verb: 'remove', resource: pick(['backup', WIKI, 'shop'], seed, 'removed', key), node },
  ];
  return pick(commands, seed, 'serviceCommand', key);
}

function interrupted(command: OperatorCommand, seed: number, key: string): OperatorCommand {
  if (command.type !== 'service' && command.type !== 'deploy' && command.type !== 'volume') return command;
  return {
    ...command,
    ...(share(seed, 'killed', key) < 0.3 && { killedAfter: 1 }),
    ...(share(seed, 'cancelled', key) < 0.15 && { cancelledAfterMs: between(200, 6000, seed, 'cancelledAt', key) }),
  };
}

/** `via` runs the round's first command. */
function faultFor(seed: number, round: number, nodes: number, via: number): Fault {
  // The first node has the volume until something moves it.
  const node = pick([via, via, 1, between(1, nodes, seed, 'anyVictim', round)], seed, 'victim', round);
  const forMs = pick([3000, 20_000], seed, 'faultMs', round);
  if (share(seed, 'losesNode', round) < 0.75) {
    if (share(seed, 'staysOff', round) < 0.25) return nodeFault('power', node, STAYS_OFF_MS);
    return nodeFault(pick(['power', 'crash', 'leave', 'partition'] as const, seed, 'loss', round), node, forMs);
  }
  const others: readonly Fault[] = [
    { kind: 'port', node, fault: pick(portFaults, seed, 'portFault', round), forMs: 25_000 },
    { kind: 'port', node, fault: 'closed', forMs: 25_000 },
    { kind: 'serviceDies', resource: `${pick([WIKI, 'shop'], seed, 'dies', round)}-server` },
    { kind: 'volumeLink', forMs },
    { kind: 'volumeDisk', node: between(1, 2, seed, 'failedDisk', round), forMs },
  ];
  return pick(others, seed, 'otherFault', round);
}

/** The first node runs a command that bans `wiki` from the others, and stays off. Independent choices rarely produce this. */
function lossWhilePinned(seed: number): readonly Timed[] {
  const set = { type: 'service', verb: 'set', resource: WIKI, node: 1 } as const;
  const commands: readonly OperatorCommand[] = [
    set,
    { ...set, isBroken: true },
    { type: 'volume', node: 1, replaces: 2 },
  ];
  return [
    [0, operatorFault(pick(commands, seed, 'pinningCommand'))],
    [between(800, 2500, seed, 'pinnedLossAt'), nodeFault('power', 1, STAYS_OFF_MS)],
  ];
}

function roundOf(seed: number, settings: ClusterSettings, round: number): readonly Timed[] {
  const { nodes, volume } = settings;
  if (round === 0 && volume === 'replicated' && share(seed, 'losesPinnedNode') < 0.25) return lossWhilePinned(seed);
  const via = pick([1, between(1, nodes, seed, 'anyVia', round)], seed, 'via', round);
  const [first, second] = [`${round}a`, `${round}b`];
  const command = firstCommands(settings, via)[round] ?? commandFor(seed, first, via);
  const other = commandFor(seed, second, between(1, nodes, seed, 'otherVia', round));
  const soon = (what: string): number => between(100, pick([3000, 12_000], seed, what, round), seed, what, round, 'ms');
  const all: readonly (readonly [chance: number, ...Timed])[] = [
    [1, 0, operatorFault(interrupted(command, seed, first))],
    [0.5, soon('secondAt'), operatorFault(interrupted(other, seed, second))],
    [0.85, soon('faultAt'), faultFor(seed, round, nodes, via)],
  ];
  return all.filter(([chance], index) => share(seed, 'happens', round, index) < chance).map(([, ...timed]) => timed);
}

export function combinedServicesPlan(seed: number, limits: PlanLimits): FaultPlan {
  const settings = settingsFor(seed, limits);
  const entries: PlanEntry[] = [];
  let start = startupMs(settings) + WARM_MS;
  for (let round = 0; round < ROUNDS; round += 1) {
    const faults = roundOf(seed, settings, round);
    for (const [ms, fault] of faults) entries.push({ at: start + ms, fault });
    const endMs = Math.max(
      ...faults.map(([ms, fault]) => ms + ('forMs' in fault ? fault.forMs + RETURN_MS : ROUND_MS)),
    );
    // The quiet phase judges the return from the last round.
    start += round === ROUNDS - 1 ? endMs - RETURN_MS : endMs;
  }
  return withEntries({ seed, settings, faultsMs: start, entries: [] }, entries);
}
