/**
 * Plans for a service with a replicated volume on two nodes, beside a third node or an arbiter. Faults come in bursts, so that the
 * second one meets a suspended primary, a commit in flight or a resynchronization.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings } from './settings.ts';

export const volumeIds = { name: 'wiki', clone: 'wiki-data', primitive: 'wiki-volume' } as const;

const BURST_MS = 30_000;
/** About as long as the undisturbed commands. */
const SETUP_MS = 14_000;
const REPLACEMENT_MS = 6000;

export function volumeSettings(nodes: number): ClusterSettings {
  return {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'arbiter' }),
    watchdog: true,
    volume: 'replicated',
    loadMs: 5000,
    resources: [{ id: volumeIds.name, kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0 }],
  };
}

function faultFor(seed: number, nodes: number, key: string): Fault {
  const node = between(1, share(seed, 'volumeAnyNode', key) < 0.2 ? nodes : 2, seed, 'volumeVictim', key);
  const forMs = pick([300, 2000, 7000, 20_000], seed, 'volumeFaultMs', key);
  const weather = { loss: 0.2, duplication: 0.05, spikes: 0.1, spikeMs: 400, corruption: 0 };
  const faults: readonly Fault[] = [
    ...(['power', 'power', 'partition', 'crash', 'pause', 'leave'] as const).map((kind) =>
      nodeFault(kind, node, forMs),
    ),
    { kind: 'powerAll', forMs },
    { kind: 'volumeLink', forMs },
    { kind: 'volumeLink', forMs },
    { kind: 'volumeDisk', node, forMs },
    { kind: 'volumeDisk', node, forMs },
    { kind: 'cut', from: [node], to: [(node % 2) + 1], forMs },
    { kind: 'diskSlow', node, flushMs: 3000, forMs },
    { kind: 'slowSubmissions', node, lagMs: 200, forMs },
    { kind: 'weather', weather, forMs },
    nodes === 2 ? { kind: 'arbiterDown', forMs } : nodeFault('power', 3, forMs),
    operatorFault({ type: 'move', resource: volumeIds.name, node: (node % 2) + 1 }),
  ];
  return pick(faults, seed, 'volumeFault', key);
}

export function burst(seed: number, nodes: number, start: number): readonly PlanEntry[] {
  return Array.from({ length: between(1, 4, seed, 'volumeBurst', start) }, (_, index) => ({
    at: start + between(0, 12_000, seed, 'volumeFaultAt', start, index),
    fault: faultFor(seed, nodes, `${start} ${index}`),
  }));
}

/** The disk is rolled back to a snapshot during the burst, or the disk is missing after a reboot. */
function diskMishap(seed: number, start: number): PlanEntry {
  const node = between(1, 2, seed, 'volumeMishapNode', start);
  const at = start + between(0, 16_000, seed, 'volumeMishapAt', start);
  const forMs = pick([300, 7000, 20_000], seed, 'volumeMishapMs', start);
  const during = pick(['power cut', 'power cut', 'disk failure', 'missing'] as const, seed, 'volumeMishap', start);
  if (during === 'missing') return { at, fault: { kind: 'volumeDiskMissing', node, forMs } };
  const afterMs = Math.min(at, pick([500, 3000, 10_000, 40_000, 70_000], seed, 'volumeSnapshotAge', start));
  return { at: at - afterMs, fault: { kind: 'volumeRollback', node, afterMs, during, forMs } };
}

/** The service begins with a local directory, where it would stay without the command. */
export const localDataSettings = (settings: ClusterSettings): ClusterSettings => ({
  ...settings,
  volume: 'local',
  resources: settings.resources.map((one) => ({ ...one, prefers: 1 })),
});

function procedurePlan(seed: number, settings: ClusterSettings): FaultPlan {
  const has = (what: string, chance: number): boolean => share(seed, what) < chance;
  const isSetup = has('volumeSetup', 0.6);
  const node = between(1, settings.nodes, seed, 'volumeVia');
  const during = (what: string): number => between(100, isSetup ? SETUP_MS : REPLACEMENT_MS, seed, what);
  const command = operatorFault({
    type: 'volume',
    node,
    ...(!isSetup && { replaces: between(1, 2, seed, 'volumeReplaces') }),
    ...(has('volumeKilled', 0.4) && { killedAfter: 1 }),
    ...(has('volumeCancelled', 0.3) && { cancelledAfterMs: during('volumeCancelledAt') }),
    ...(has('volumeTaskFails', 0.15) && {
      failingTask: pick(['volume-set-aside', 'volume-import'], seed, 'volumeTask'),
    }),
  });
  const victim = has('volumeLosesOwn', 0.5) ? node : between(1, 2, seed, 'volumeLoser');
  const fault = has('volumeLosesNode', 0.7)
    ? nodeFault(pick(['power', 'power', 'crash', 'leave'] as const, seed, 'volumeLoss'), victim, 3000)
    : faultFor(seed, settings.nodes, 'procedure');
  const at = 20_000;
  return withEntries(
    { seed, settings: isSetup ? localDataSettings(settings) : settings, faultsMs: at + BURST_MS, entries: [] },
    [
      { at, fault: command },
      { at: at + during('volumeLossAt'), fault },
    ],
  );
}

/** Every third seed runs a command that creates the volume or replaces a disk. */
export function volumePlan(seed: number): FaultPlan {
  const settings = volumeSettings(between(2, 3, seed, 'volumeNodes'));
  if (seed % 3 === 0) return procedurePlan(seed, settings);
  const lossDrill = share(seed, 'volumeDrill') < 0.3;
  const bursts = between(1, 3, seed, 'volumeBursts');
  // The first burst may meet the initial synchronization.
  const first = pick([2000, 20_000, 20_000], seed, 'volumeFirst');
  const starts = Array.from({ length: bursts }, (_, index) => first + index * BURST_MS);
  const mishaps = starts
    .filter((start) => share(seed, 'volumeHasMishap', start) < 0.6)
    .map((start) => diskMishap(seed, start));
  return withEntries({ seed, settings: { ...settings, lossDrill }, faultsMs: first + bursts * BURST_MS, entries: [] }, [
    ...starts.flatMap((start) => burst(seed, settings.nodes, start)),
    ...mishaps,
  ]);
}
