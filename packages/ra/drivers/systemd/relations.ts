/**
 * Finds the units that belong to a unit.
 *
 * A part is a unit that systemd starts and stops together with it. What a timer, socket or path triggers is stopped with it, but may
 * be inactive, and is not monitored. The same applies to the steps of that job: the short-lived services that it pulls in, and that
 * nothing else uses.
 */
import { has, isStartedByCluster } from './markers.ts';
import type { Operation } from './operation.ts';
import { ownSettings } from './own-settings.ts';
import { isJobStep } from './rules.ts';
import { isLauncher, isTarget, isTrigger, namesOf, type Unit } from './unit.ts';

type Queries = Pick<Operation, 'unit' | 'units'>;

/** Follows `ConsistsOf` and `BoundBy` from a unit, and skips the names in `seen`. */
async function descend(
  op: Queries,
  unit: Unit,
  seen: Set<string>,
  includes: (parent: Unit, name: string) => boolean,
): Promise<readonly Unit[]> {
  const found: Unit[] = [];
  for (const name of [...unit.consistsOf, ...unit.boundBy]) {
    if (seen.has(name) || !includes(unit, name)) continue;
    seen.add(name);
    const part = await op.unit(name);
    found.push(part, ...(await descend(op, part, seen, includes)));
  }
  return found;
}

const isPart = ({ pullsIn }: Unit, name: string): boolean => pullsIn.includes(name);

const stopsWith = (parent: Unit, name: string): boolean => isPart(parent, name) || parent.consistsOf.includes(name);

export const findParts = (op: Queries, unit: Unit): Promise<readonly Unit[]> =>
  descend(op, unit, new Set([unit.name]), isPart);

/** The units that make up the service. The parts of a launcher are the service, so their failure is its failure. */
export const ownedUnits = (unit: Unit, parts: readonly Unit[]): readonly Unit[] =>
  isLauncher(unit) ? [unit, ...parts] : [unit];

export interface Triggered {
  /** Includes the steps. */
  readonly triggered: readonly Unit[];
  readonly steps: readonly Unit[];
}

/** What a unit pulls in or starts after its success, if it may be a step of a job. */
const nextOf = ({ pullsIn, onSuccess }: Unit): readonly string[] =>
  [...pullsIn, ...onSuccess].filter((name) => /\.(?:service|target)$/u.test(name));

/** Only units that nothing else uses are inspected further. */
async function findSteps(op: Queries, name: string, jobs: readonly Unit[]): Promise<readonly Unit[]> {
  const inside = new Set([name, ...namesOf(jobs)]);
  const inTargets = jobs.filter(isTarget).flatMap(nextOf);
  const steps: Unit[] = [];
  const queue = jobs.flatMap(nextOf);
  for (const next of queue) {
    if (inside.has(next) || isStartedByCluster(next)) continue;
    const unit = await op.unit(next);
    // A step that several others use is queued by each, and accepted after the last.
    if (![...unit.pulledInBy, ...unit.onSuccessOf, ...unit.triggeredBy].every((user) => inside.has(user))) continue;
    if (!isTarget(unit)) {
      const restart = has(next, 'order') ? (await ownSettings(unit))('Restart') : unit.restart;
      if (!isJobStep(unit, restart, inTargets.includes(next))) continue;
      steps.push(unit);
    }
    inside.add(next);
    queue.push(...nextOf(unit));
  }
  return steps;
}

/** What a unit and these others start as timers, sockets or paths. A unit that the cluster has started is a resource of its own. */
export async function findTriggered(op: Queries, unit: Unit, others: readonly Unit[]): Promise<Triggered> {
  const own = namesOf([unit, ...others]);
  const candidates = new Set([unit, ...others.filter(isTrigger)].flatMap(({ triggers }) => triggers));
  const jobs = await op.units([...candidates].filter((name) => !own.includes(name) && !isStartedByCluster(name)));
  const steps = await findSteps(op, unit.name, jobs);
  return { triggered: [...jobs, ...steps], steps };
}

/** The followers must stop with the unit: the triggered units, and those that systemd stops with either. */
export async function findFollowers(
  op: Queries,
  unit: Unit,
): Promise<Triggered & { readonly followers: readonly Unit[] }> {
  const seen = new Set([unit.name]);
  const followers = [...(await descend(op, unit, seen, stopsWith))];
  const found = await findTriggered(op, unit, followers);
  for (const one of found.triggered) {
    if (seen.has(one.name)) continue;
    seen.add(one.name);
    followers.push(one, ...(await descend(op, one, seen, stopsWith)));
  }
  return { ...found, followers };
}
