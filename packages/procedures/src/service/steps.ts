/**
 * The steps that add, change, deploy and remove a service. Their commands check all nodes first. The steps then act, verify the
 * result as a client would, and undo everything if that fails.
 */
import { type Change, invertChange, namedResources, resourceIdOf } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { observedRows } from '@systole/pe';
import { applying, areStopped, done, editing, isSettled, stopAndRemove } from '../driven-steps.ts';
import {
  type Endpoints,
  recordingListeners,
  recordingReachability,
  verifyingAddresses,
  verifyingNewService,
} from './clients.ts';
import { disabling, type OutsideCopies, resetting, restoring, stopping } from './copies-outside.ts';
import {
  atBest,
  clearingFailures,
  markingLogs,
  readingLog,
  recordingProblems,
  recovering,
  type Startup,
  starting,
} from './health.ts';
import type { ServiceAction, ServiceStep } from './memory.ts';
import { rolling, type RollPlan } from './roll.ts';

export interface ServiceAddition extends Startup {
  /** Creates the resources. */
  readonly change: Change;
  readonly tops: readonly string[];
  readonly ids: readonly string[];
  /** In the order in which they start. */
  readonly outside: readonly OutsideCopies[];
  /** All members can enable a unit again. */
  readonly canEnable: boolean;
  readonly endpoints: Endpoints;
}

export interface ServiceChange {
  readonly name: string;
  /** Keeps a service that runs on one node at a time with its data, until `finish` or the end of the rollback. */
  readonly pin?: Change;
  readonly change: Change;
  /** Removes what is kept until the change has been verified, such as the previous address. */
  readonly finish?: Change;
  /** The units that become part of the service. */
  readonly outside: readonly OutsideCopies[];
  /** Absent if the service is stopped, so that nothing can be verified. */
  readonly running?: {
    readonly before: Startup & { readonly endpoints: Endpoints };
    readonly after: Startup & { readonly endpoints: Endpoints };
    /** Present if the instances of a hot standby must be restarted. `after.primitives` are then only the addresses. */
    readonly roll?: RollPlan;
  };
}

export type ServiceDeploy = RollPlan;

export interface ServiceRemoval {
  readonly name: string;
  /** Sets the target role. */
  readonly stop: Change;
  readonly ids: readonly string[];
  readonly timeoutMs: number;
}

/** An instance that returns to its earlier settings needs no long observation. */
const rollbackUptimeMs = 1000;

/** The service's own constraints go first, so that only changes to other constraints are remarked on. */
export function removeService(draft: Draft, given: readonly string[]): void {
  const ids = given.filter((id) => draft.find(id) !== undefined);
  const own = draft.items.filter(
    (item) =>
      item.kind === 'constraint' &&
      namedResources(item.value).some((id) => ids.includes(id)) &&
      namedResources(item.value).every((id) => ids.includes(id)),
  );
  draft.remove([...own.map(({ id }) => id), ...ids]);
}

const reversible = (text: string, change: Change, recovery: readonly ServiceAction[] = []): ServiceStep => ({
  text,
  edit: applying(change),
  undo: [{ text: 'restoring the configuration', edit: applying(invertChange(change, change.base)) }, ...recovery],
});

/** Fails before any unit is touched if another command has made the change impossible. */
const checkingChange = (change: Change, undo: readonly ServiceAction[]): ServiceStep => ({
  text: 'checking the configuration',
  edit: (cib) => ({ ...applying(change)(cib), configuration: cib.configuration }),
  undo,
});

/** Units are disabled before the cluster starts them, so that no node boots with a second copy. */
export function additionSteps(addition: ServiceAddition): readonly ServiceStep[] {
  const { name, change, tops, ids, primitives, outside, canEnable, endpoints, timeoutMs } = addition;
  const disable = outside.flatMap((copies) => disabling(copies, canEnable));
  const remove = (draft: Draft): void => removeService(draft, ids);
  const explain = readingLog(name);
  const start: readonly ServiceStep[] = [
    ...outside.toReversed().flatMap((copies) => stopping(copies, timeoutMs)),
    recordingListeners(endpoints),
    {
      text: `starting ${name}`,
      edit: applying(change),
      undo: stopAndRemove({ resources: tops, primitives, remove, stopTimeoutMs: timeoutMs }),
    },
    { ...starting(addition), explain },
    { ...verifyingNewService(endpoints), explain },
  ];
  // What cannot be undone comes last.
  return [
    checkingChange(change, outside.flatMap(resetting)),
    ...(canEnable ? [...disable, ...start] : [...start, ...disable]),
  ];
}

export function changeSteps({ name, pin, change, finish, outside, running }: ServiceChange): readonly ServiceStep[] {
  const text = `changing ${name}`;
  const optional = (one: Change | undefined): readonly ServiceStep[] => (one ? [reversible(text, one)] : []);
  const disable = outside.flatMap((copies) => disabling(copies, true));
  if (running === undefined) return [...disable, reversible(text, change), ...optional(finish)];

  const { before, after, roll } = running;
  const explain = readingLog(name);
  const known = [...new Set([...before.primitives, ...after.primitives])];
  const recovery = [atBest(clearingFailures(name, before.primitives)), atBest(recovering(before))];
  const act: readonly ServiceStep[] =
    roll === undefined
      ? [
          ...outside.toReversed().flatMap((copies) => stopping(copies, after.timeoutMs)),
          ...optional(pin),
          reversible(text, change, recovery),
          clearingFailures(name, after.primitives),
          { ...starting(after), explain },
        ]
      : [
          // A unit that is already running may be serving clients, so it is stopped only with its instance.
          reversible(text, change, [rollingBack(roll, outside), ...recovery, ...outside.flatMap(restoring)]),
          { ...starting(after), text, explain },
          { ...rolling(roll), explain },
        ];
  const isFirstAddress = before.endpoints.addresses.length === 0;
  return [
    { ...recordingProblems(name, before.primitives), undo: outside.flatMap(resetting) },
    markingLogs(name),
    recordingReachability(before.endpoints),
    ...disable,
    ...act,
    { ...verifyingAddresses(after.endpoints, isFirstAddress), explain },
    ...optional(finish),
    atBest(settling(text, known)),
  ];
}

/** Restarts the instances that have the change. All of them have a unit that was adopted. */
function rollingBack(roll: RollPlan, outside: readonly OutsideCopies[]): ServiceAction {
  const adopted = outside.flatMap(({ running }) => running);
  const plan = { ...roll, minUptimeMs: rollbackUptimeMs };
  return atBest(rolling(plan, 'rollBack', (memory) => [...(memory.roll?.begun ?? []), ...adopted]));
}

const settling = (text: string, ids: readonly string[]): ServiceAction => ({
  text,
  decide: (round) => (isSettled(round, ids) ? done : undefined),
});

/** A deploy has nothing to undo, because the operator has installed the release. It stops at the first failure. */
export function deploySteps(deploy: ServiceDeploy): readonly ServiceStep[] {
  const { endpoints } = deploy;
  const explain = readingLog(endpoints.name);
  return [
    markingLogs(endpoints.name),
    recordingReachability(endpoints),
    { ...rolling(deploy), explain },
    { ...verifyingAddresses(endpoints), explain },
  ];
}

/** The service is stopped with its own timeouts, and only then deleted. */
export function removalSteps({ name, stop, ids, timeoutMs }: ServiceRemoval): readonly ServiceStep[] {
  const text = `stopping ${name}`;
  const decide: ServiceAction['decide'] = (round) => {
    const blocked = observedRows(round.state).find(
      ({ id, flags, nodes }) => ids.includes(resourceIdOf(id)) && flags.includes('blocked') && nodes.length > 0,
    );
    if (blocked !== undefined)
      return { cause: `${blocked.id} could not be stopped on ${blocked.nodes.join(', ')}; see systole status` };
    return areStopped(round, ids) ? done : undefined;
  };
  return [
    reversible(text, stop),
    { text, decide, timeoutMs },
    { text: `deleting ${name}`, edit: editing((draft) => removeService(draft, ids)) },
  ];
}
