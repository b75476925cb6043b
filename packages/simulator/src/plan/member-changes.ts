/**
 * Plans in which operators add, remove and replace nodes, and change the timing. Half of them begin with changes without
 * faults, where law S38 applies. The other changes happen among the plan's faults, and most get a fault of their own:
 * an interruption, or a node that is offline.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries, withPrelude } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import { type MemberCommand, memberExits } from './operator-command.ts';
import { type ClusterSettings, foundersOf, hasDevice, startupMs } from './settings.ts';

const PRELUDE_SHARE = 0.5;
const PRELUDE_CHANGES = 3;
/** Enough time for a change without faults. */
const CHANGE_MS = 6000;

export const foundersFor = (seed: number): number => pick([1, 1, 2, 2, 2, 3, 3, 3, 4], seed, 'founders');

/** All resources are sticky, so that none moves merely to balance the load. */
export function withSpares(settings: ClusterSettings): ClusterSettings {
  const nodes = Math.max(3, settings.nodes + 1);
  const resources = settings.resources.map((one) => ({ ...one, stickiness: 100 }));
  return { ...settings, nodes, spares: nodes - settings.nodes, resources };
}

/** A node is not removed if the quorum device would be left with only one. */
export const membersMin = (settings: ClusterSettings): number => (hasDevice(settings) ? 2 : 1);

export function withMemberChanges(plan: FaultPlan): FaultPlan {
  const { seed, settings, faultsMs } = plan;
  const next = commandSequence(seed, settings);
  const calmCount = share(seed, 'membersPrelude') < PRELUDE_SHARE ? PRELUDE_CHANGES : 0;
  const calmAt = (index: number): number => startupMs(settings) + index * CHANGE_MS;
  const calm = Array.from({ length: calmCount }, (_, index) => ({
    at: calmAt(index),
    fault: operatorFault(next(false)),
  }));
  const withFaults = Array.from({ length: Math.floor(faultsMs / CHANGE_MS) + 1 }, (_, index) => {
    const at = Math.min(faultsMs - 1, index * CHANGE_MS + between(500, 3000, seed, 'memberAt', index));
    return [...faultsFor(seed, settings, index, at), { at, fault: operatorFault(next(true)) }];
  });
  const changed = withEntries(plan, withFaults.flat());
  return calmCount === 0 ? changed : withPrelude(changed, calm, calmAt(calmCount));
}

/** Returns a function that draws the next command, assuming that all earlier ones have succeeded. */
function commandSequence(seed: number, settings: ClusterSettings): (mayFail: boolean) => MemberCommand {
  const all = firstMachines(settings.nodes);
  const members = new Set(all.slice(0, foundersOf(settings)));
  const removed = new Set<number>();
  let index = 0;
  return (mayFail) => {
    index += 1;
    const when = (isPossible: boolean, ...types: readonly MemberCommand['type'][]) => (isPossible ? types : []);
    const types = [
      ...when(members.size < all.length, 'addMember', 'addMember', 'addMember'),
      ...when(members.size > membersMin(settings), 'removeMember', 'removeMember', 'removeMember'),
      ...when(members.size > 1, 'replaceMember'),
      // With `ignore`, a machine that knows only itself runs every resource by design.
      ...when(removed.size > 0 && settings.noQuorumPolicy !== 'ignore', 'startRemoved', 'startRemoved'),
      'timing' as const,
    ];
    const type = pick(types, seed, 'memberCommand', index);
    const among = (nodes: Iterable<number>): number => pick([...nodes], seed, 'memberNode', index);
    const exit = pick(
      memberExits.filter((one) => one !== 'dead' || mayFail),
      seed,
      'memberExit',
      index,
    );
    const isTokenOld = share(seed, 'memberToken', index) < 0.4;
    switch (type) {
      case 'addMember': {
        const node = among(all.filter((each) => !members.has(each)));
        members.add(node);
        removed.delete(node);
        return { type, node, isTokenOld };
      }
      case 'removeMember': {
        const node = among(members);
        members.delete(node);
        removed.add(node);
        return { type, node, exit };
      }
      case 'replaceMember':
        return { type, node: among(members), exit, isTokenOld };
      case 'startRemoved':
        return { type, node: among(removed), forMs: pick([5000, 30_000], seed, 'memberReturn', index) };
      case 'timing':
        return { type, suspectMs: pick([200, 500, 900], seed, 'memberTiming', index) };
    }
  };
}

function faultsFor(seed: number, { nodes }: ClusterSettings, index: number, at: number): readonly PlanEntry[] {
  const node = between(1, nodes, seed, 'memberVictim', index);
  const forMs = pick([500, 3000, 9000], seed, 'memberTroubleFor', index);
  const kinds = ['none', 'leave', 'diskFull', 'crash', 'power', 'pause', 'partition'] as const;
  const kind = pick(kinds, seed, 'memberTrouble', index);
  if (kind === 'none') return [];
  if (kind === 'leave' || kind === 'diskFull') return [{ at: at - 400, fault: { kind, node, forMs } }];
  // Files are written within milliseconds, or 300 ms each on the slow disk. The votes follow within two seconds.
  const afterMs = between(0, pick([20, 700, 2000], seed, 'memberPhase', index), seed, 'memberAfter', index);
  return [
    { at: at - 1, fault: { kind: 'diskSlow', node, flushMs: 150, forMs: 1500 } },
    { at: at + afterMs, fault: nodeFault(kind, node, forMs) },
  ];
}
