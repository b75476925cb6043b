/**
 * Faults that leave a machine degraded but alive, such as a bad state disk or an unreachable name server, while
 * something else fails.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import type { Fault, Timed } from './fault.ts';
import { type FaultPlan, withPrelude } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import { type ClusterSettings, hasArbiter } from './settings.ts';

const PRELUDE_SHARE = 0.2;
/** Long enough for a name to be resolved again, for a machine to boot, and for another to fail. */
const PRELUDE_MS = 24_000;

function badDisk(seed: number, index: number, node: number, forMs: number): Fault {
  const kind = pick(['diskSlow', 'diskSlow', 'diskHung', 'diskReadOnly'] as const, seed, 'badDisk', index);
  if (kind !== 'diskSlow') return { kind, node, forMs };
  return { kind, node, flushMs: pick([400, 700, 5000], seed, 'badDiskFlush', index), forMs };
}

/** One degraded machine among a seed's other faults. */
export function degradedMachine(seed: number, settings: ClusterSettings, index: number): readonly Timed[] {
  const forMs = between(2000, 25_000, seed, 'degradedFor', index);
  const disk = badDisk(seed, index, between(1, settings.nodes, seed, 'degraded', index), forMs);
  return [[0, hasArbiter(settings) && share(seed, 'degradedDns', index) < 0.4 ? { kind: 'dnsDown', forMs } : disk]];
}

/**
 * While a minority is down, a node confirms views that never reach its disk. It then loses power together with all
 * other nodes that know those views, and boots before them.
 */
export function unsavedViews(seed: number, { nodes }: ClusterSettings, index: number): readonly Timed[] {
  if (nodes < 3) return [];
  const all = firstMachines(nodes);
  const diskless = pick(all, seed, 'unsaved', index);
  const absent = all.filter((node) => node !== diskless).slice(0, Math.floor((nodes - 1) / 2));
  const witnesses = all.filter((node) => node !== diskless && !absent.includes(node));
  const endsAt = between(5000, 7000, seed, 'unsavedFor', index);
  return [
    [0, { kind: 'diskHung', node: diskless, forMs: endsAt + 100 }],
    ...absent.map((node): Timed => [100, { kind: 'power', node, forMs: endsAt }]),
    ...[1000, 2200, 3400].map((at): Timed => [at, { kind: 'partition', side: [diskless], forMs: 700 }]),
    [endsAt, { kind: 'power', node: diskless, forMs: 200 }],
    ...witnesses.map((node): Timed => [endsAt, { kind: 'power', node, forMs: 20_000 }]),
  ];
}

/**
 * Starts some plans with a phase in which one machine is degraded and nodes fail one at a time, with no other fault
 * that could justify an outage. Law S25 applies during that phase. The rest of the plan follows it.
 */
export function withDegradedPrelude(plan: FaultPlan): FaultPlan {
  const { seed, settings } = plan;
  if (settings.nodes < 2 || share(seed, 'prelude') >= PRELUDE_SHARE) return plan;
  const node = (name: string): number => between(1, settings.nodes, seed, name);
  const failure = (name: string): Fault => ({
    kind: pick(['leave', 'crash', 'power'] as const, seed, name, 'kind'),
    node: node(name),
    forMs: between(500, 3000, seed, name, 'for'),
  });
  const prelude: readonly Timed[] = [
    [1000, badDisk(seed, -1, node('preludeDisk'), PRELUDE_MS - 2000)],
    ...(hasArbiter(settings) ? [[1000, { kind: 'dnsDown', forMs: PRELUDE_MS - 1000 }] as const] : []),
    ...(share(seed, 'preludeEarly') < 0.7
      ? [[between(1500, 5000, seed, 'preludeAt'), failure('preludeFirst')] as const]
      : []),
    [between(17_000, 19_000, seed, 'preludeAgainAt'), failure('preludeSecond')],
  ];
  const entries = prelude.map(([at, fault]) => ({ at, fault }));
  return withPrelude(plan, entries, PRELUDE_MS);
}
