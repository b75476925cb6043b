/**
 * Shrinks a failing plan. It removes faults, resources, nodes and links, halves durations and rounds times, as long as
 * the same law is still violated. Random choices are keyed by name rather than drawn in sequence, so removing one thing
 * changes nothing else.
 */
import type { Fault } from './fault.ts';
import type { FaultPlan, PlanEntry } from './fault-plan.ts';
import type { ResourceSettings } from './settings.ts';
import { volumeIds } from './volumes.ts';

/** Whether a plan still violates the law in question. */
export type Fails = (plan: FaultPlan) => boolean;

export interface ShrinkLimits {
  /** Maximum number of runs. */
  readonly runsMax: number;
  /** Called before each run. Returns true if time has run out. */
  readonly isLate?: () => boolean;
}

export function shrink(plan: FaultPlan, fails: Fails, { runsMax, isLate }: ShrinkLimits = { runsMax: 150 }): FaultPlan {
  let runs = 0;
  let best = plan;
  const keep = (candidate: FaultPlan): boolean => {
    if (runs >= runsMax || isLate?.() === true) return false;
    runs += 1;
    if (!fails(candidate)) return false;
    best = candidate;
    return true;
  };
  // First shorten the fault phase to just after the last fault has begun.
  const last = best.entries.at(-1);
  if (last !== undefined) keep({ ...best, faultsMs: Math.min(best.faultsMs, last.at + 5000) });
  withoutEntries(() => best, keep);
  for (const resource of [...best.settings.resources].toReversed()) {
    const resources = best.settings.resources.filter((each) => each !== resource && !dependsOn(each, resource.id));
    const isWhole = resources.every(
      (each) => !best.settings.resources.some((one) => !resources.includes(one) && dependsOn(each, one.id)),
    );
    if (
      !isWhole ||
      best.settings.database !== undefined ||
      (best.settings.volume !== undefined && resource.id === volumeIds.name)
    )
      continue;
    if (resources.length > 0) keep({ ...best, settings: { ...best.settings, resources } });
  }
  if (best.settings.links > 1) keep({ ...best, settings: { ...best.settings, links: 1 } });
  if (best.settings.loadMs > 0) keep({ ...best, settings: { ...best.settings, loadMs: 0 } });
  while (best.settings.nodes > 2 && keep(withNodes(best, best.settings.nodes - 1))) continue;
  for (const index of best.entries.keys()) {
    for (let turn = 0; turn < 4; turn += 1) {
      const entry = best.entries[index];
      const shorter = entry && halved(entry);
      if (shorter === undefined || !keep(withEntry(best, index, shorter))) break;
    }
  }
  for (const [index, entry] of best.entries.entries()) {
    const at = Math.round(entry.at / 1000) * 1000;
    if (at !== entry.at) keep(withEntry(best, index, { ...entry, at }));
  }
  withoutEntries(() => best, keep);
  return best;
}

const dependsOn = (resource: ResourceSettings, other: string): boolean =>
  [resource.with, resource.follows, resource.tie?.other, ...(resource.service?.needs ?? [])].includes(other);

/** Delta debugging over the faults: removes halves first, then ever smaller parts. */
function withoutEntries(best: () => FaultPlan, keep: (candidate: FaultPlan) => boolean): void {
  let parts = 2;
  while (best().entries.length > 0) {
    const { entries } = best();
    const size = Math.ceil(entries.length / parts);
    const starts = entries.keys().filter((index) => index % size === 0);
    const hasShrunk = starts.some((from) => keep({ ...best(), entries: entries.toSpliced(from, size) }));
    if (hasShrunk) parts = Math.max(2, parts - 1);
    else if (size === 1) return;
    else parts = Math.min(entries.length, parts * 2);
  }
}

function halved({ at, fault }: PlanEntry): PlanEntry | undefined {
  if (!('forMs' in fault) || fault.forMs < 40) return undefined;
  return { at, fault: { ...fault, forMs: Math.floor(fault.forMs / 2) } };
}

const withEntry = (plan: FaultPlan, index: number, entry: PlanEntry): FaultPlan => ({
  ...plan,
  entries: plan.entries.with(index, entry),
});

/** Reduces the number of machines, and drops the faults of the removed ones. */
function withNodes(plan: FaultPlan, nodes: number): FaultPlan {
  const isLeft = (node: number): boolean => node <= nodes;
  const entries = plan.entries.flatMap(({ at, fault }): PlanEntry[] => {
    const fits = fitted(fault, isLeft, nodes);
    return fits === undefined ? [] : [{ at, fault: fits }];
  });
  const resources = plan.settings.resources.map(({ prefers, ...resource }) => ({
    ...resource,
    ...(prefers !== undefined && isLeft(prefers) ? { prefers } : {}),
  }));
  const spares = plan.settings.spares === undefined ? {} : { spares: Math.max(0, plan.settings.spares - 1) };
  return { ...plan, entries, settings: { ...plan.settings, nodes, ...spares, resources } };
}

function fitted(fault: Fault, isLeft: (node: number) => boolean, nodes: number): Fault | undefined {
  if (fault.kind === 'remoteCut') return { ...fault, members: fault.members.filter(isLeft) };
  if ('node' in fault) return isLeft(fault.node) ? fault : undefined;
  if ('side' in fault) {
    const side = fault.side.filter(isLeft);
    return side.length === 0 || side.length === nodes ? undefined : { ...fault, side };
  }
  if (fault.kind === 'swizzle') {
    const left = fault.nodes.filter(isLeft);
    return left.length === 0 ? undefined : { ...fault, nodes: left };
  }
  if (fault.kind === 'cut') {
    const [from, to] = [fault.from.filter(isLeft), fault.to.filter(isLeft)];
    return from.length === 0 || to.length === 0 ? undefined : { ...fault, from, to };
  }
  if (fault.kind === 'agent' && fault.fault.machine !== undefined && !isLeft(fault.fault.machine)) return undefined;
  if (fault.kind === 'fence' && fault.fault.from !== undefined && !isLeft(fault.fault.from)) return undefined;
  if (fault.kind === 'witness' && fault.fault.from !== undefined) {
    const from = fault.fault.from.filter(isLeft);
    return from.length === 0 ? undefined : { ...fault, fault: { ...fault.fault, from } };
  }
  if (fault.kind === 'operator' && 'node' in fault.command && !isLeft(fault.command.node)) return undefined;
  return fault;
}
