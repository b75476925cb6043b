/**
 * The steps that add, change, deploy and remove a service. Their commands check all nodes first. The steps then act, verify the
 * result as a client would, and undo everything if that fails.
 */
import { type Change, type Cib, namedResources, resourceIdOf } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { observedRows } from '@systole/pe';
import {
  type Action,
  announced,
  applying,
  areStopped,
  done,
  editing,
  isSettled,
  stopAndRemove,
} from '@systole/procedures/driven-steps';
import type { GuardedUnits } from '@systole/procedures/task';
import { disabling, type OutsideCopies, restoring, stopping } from './copies-outside.ts';
import { withoutRelease } from './current-versions.ts';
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
import type { ServiceAction, ServiceMemory, ServiceStep } from './memory.ts';
import { type Pin, pinned } from './pin.ts';
import {
  askingProbes,
  type Endpoints,
  recordingBaseline,
  verifyingAddresses,
  verifyingRestored,
} from './reachability.ts';
import { type RemovedDatabase, withOnlyLastPrimary } from './removed-database.ts';
import type { RollPlan } from './restart-plan.ts';
import { restored } from './restoring.ts';
import { preparingRoll, rolling, rollingBack, withoutRollRequest } from './roll.ts';
import { unlessStopped } from './unless-stopped.ts';
import { confirmingNewest, endingRecord, guardingUnits, releasing, type VolumeRelease } from './volume-tasks.ts';

export interface ServiceAddition extends Startup {
  /** Creates the resources. */
  readonly change: Change;
  readonly tops: readonly string[];
  readonly ids: readonly string[];
  /** In the order in which they start. */
  readonly outside: readonly OutsideCopies[];
  readonly endpoints: Endpoints;
}

export interface ServiceChange {
  readonly name: string;
  readonly pin?: Pin;
  readonly change: Change;
  /** Stops the programs that `change` brings to a service that runs on one node at a time, before a rollback forgets them. */
  readonly stop?: { readonly change: Change; readonly primitives: readonly string[] };
  /** Removes what is kept until the change has been verified, such as the previous address. */
  readonly finish?: Change;
  /** The units that become part of the service. */
  readonly outside: readonly OutsideCopies[];
  /** Present if the units of a service with a volume change. `nodes` have a copy, and are online. */
  readonly guard?: GuardedUnits & { readonly nodes: readonly string[] };
  /** Absent if the service is stopped, so that nothing can be verified. */
  readonly running?: {
    readonly before: Startup & { readonly endpoints: Endpoints };
    readonly after: Startup & { readonly endpoints: Endpoints };
    /** Present if the instances of a stateless service must be restarted. `after.primitives` are then only the addresses. */
    readonly roll?: RollPlan;
  };
}

export interface ServiceDeploy extends RollPlan {
  /** It is only a restart, so the stored commands of the release stay. */
  readonly keepsRelease?: true;
}

export interface ServiceRemoval {
  readonly name: string;
  /** Sets the target role. */
  readonly stop: Change;
  readonly ids: readonly string[];
  readonly timeoutMs: number;
  readonly volume?: VolumeRelease;
  readonly database?: RemovedDatabase;
}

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
  isAnnounced: true,
  edit: applying(change),
  undo: [{ text: 'restoring the configuration', decide: ({ cib }) => restored(cib, change) }, ...recovery],
});

/** Fails before any unit is touched if another command has made the change impossible. */
export const checkingChange = (change: Change, undo: readonly ServiceAction[]): ServiceStep => ({
  text: 'checking the configuration',
  edit: (cib) => ({ ...applying(change)(cib), configuration: cib.configuration }),
  undo,
});

/** Units are disabled before the cluster starts them, so that no node boots with a second copy. */
export function additionSteps(addition: ServiceAddition): readonly ServiceStep[] {
  const { name, change, tops, ids, primitives, outside, endpoints, timeoutMs } = addition;
  const disable = outside.flatMap((copies) => disabling(copies));
  const remove = (draft: Draft): void => removeService(draft, ids);
  const explain = readingLog(name);
  // A concurrent command has won, and its service now owns the units.
  const unlessCreated = (action: ServiceAction): ServiceAction => ({
    ...action,
    decide: (round) => (round.cib.configuration.resources.some(({ id }) => id === name) ? done : action.decide(round)),
  });
  const start: readonly ServiceStep[] = [
    ...outside.toReversed().flatMap((copies) => stopping(copies, timeoutMs)),
    askingProbes(endpoints),
    {
      text: `starting ${name}`,
      isAnnounced: true,
      edit: applying(change),
      undo: stopAndRemove({ resources: tops, primitives, remove, stopTimeoutMs: timeoutMs }),
    },
    { ...starting(addition), explain },
    { ...verifyingAddresses(endpoints), explain },
  ];
  return [checkingChange(change, restoring(outside).map(unlessCreated)), ...disable, ...start];
}

export function changeSteps(plan: ServiceChange): readonly ServiceStep[] {
  const { name, pin, change, finish, outside, guard, running } = plan;
  const text = `changing ${name}`;
  const check = checkingChange(change, restoring(outside));
  const disable = outside.flatMap((copies) => disabling(copies));
  const finishing = finish === undefined ? [] : [reversible(text, finish)];
  const guarding = guard?.nodes.map((node) => guardingUnits(guard, node)) ?? [];
  if (running === undefined) return [check, ...disable, reversible(text, change), ...finishing, ...guarding];

  const { before, after, roll } = running;
  const explain = readingLog(name);
  const recovery = [
    atBest(clearingFailures(name, before.primitives)),
    atBest(recovering(before)),
    atBest(verifyingRestored(before.endpoints)),
  ];
  const act: readonly ServiceStep[] =
    roll === undefined
      ? [
          ...outside.toReversed().flatMap((copies) => stopping(copies, after.timeoutMs)),
          { text, edit: applying(change), undo: [...withdrawing(plan, after.timeoutMs), ...recovery] },
          clearingFailures(name, after.primitives),
          { ...starting(after), explain },
        ]
      : [
          // A unit that is already running may be serving clients, so it is stopped only with its instance.
          {
            text,
            edit: applying(change),
            undo: [restoringRolled(name, change), atBest(rollingBack(roll)), ...recovery],
          },
          { ...starting(after), text, explain },
          { ...rolling(roll), explain },
        ];
  const steps = [
    ...act,
    { ...verifyingAddresses(after.endpoints), explain },
    ...finishing,
    announced(atBest(settling(text, [...before.primitives, ...after.primitives]))),
  ];
  return [
    check,
    roll === undefined ? recordingProblems(name, before.primitives) : preparingRoll(roll, before.primitives),
    markingLogs(name),
    recordingBaseline(before.endpoints),
    ...disable,
    ...(pin === undefined ? steps : pinned(pin, text, steps)),
    ...guarding,
  ];
}

/** Undoes a change. Its new programs are stopped first, however long that takes, because their units may be started again afterwards. */
function withdrawing({ name, change, stop }: ServiceChange, timeoutMs: number): readonly Action<ServiceMemory>[] {
  const text = 'restoring the configuration';
  if (stop === undefined) return [{ text, decide: ({ cib }) => restored(cib, change) }];
  const stopText = `stopping ${name}`;
  return [
    { text: stopText, edit: applying(stop.change) },
    { text: stopText, timeoutMs, decide: (round) => (areStopped(round, stop.primitives) ? done : undefined) },
    { text, decide: ({ cib }) => restored(cib, stop.change, change) },
  ];
}

const restoringRolled = (name: string, change: Change): Action<ServiceMemory> => ({
  text: 'restoring the configuration',
  decide: ({ cib }) => restored(withoutRollRequest(name)(cib), change),
});

const settling = (text: string, ids: readonly string[]): ServiceAction => ({
  text,
  decide: (round) => (isSettled(round, ids) ? done : undefined),
});

/**
 * A deploy has nothing to undo, because the operator has installed the release. It stops at the first failure. The stored commands
 * would install an earlier release, so it retires them first.
 */
export function deploySteps(deploy: ServiceDeploy): readonly ServiceStep[] {
  const { endpoints } = deploy;
  const explain = readingLog(endpoints.name);
  const withdraw = { text: `ending the restart of ${endpoints.name}`, edit: withoutRollRequest(endpoints.name) };
  const retire: ServiceAction['decide'] = ({ cib }) => ({
    ...done,
    ...(deploy.keepsRelease !== true && { cib: withoutRelease(endpoints.name)(cib) }),
    memory: { probed: endpoints.name },
  });
  return unlessStopped(endpoints.name, [
    { ...askingProbes(endpoints), decide: retire },
    markingLogs(endpoints.name),
    recordingBaseline(endpoints),
    { ...rolling(deploy), undo: [withdraw], isIrreversible: true, explain },
    { ...verifyingAddresses(endpoints), explain },
  ]);
}

/** The service is stopped with its own timeouts, and only then deleted. */
export function removalSteps({ name, stop, ids, timeoutMs, volume, database }: ServiceRemoval): readonly ServiceStep[] {
  const text = `stopping ${name}`;
  const decide: ServiceAction['decide'] = (round) => {
    const blocked = observedRows(round.state).find(
      ({ id, flags, nodes }) => ids.includes(resourceIdOf(id)) && flags.includes('blocked') && nodes.length > 0,
    );
    if (blocked !== undefined)
      return { cause: `${blocked.id} could not be stopped on ${blocked.nodes.join(', ')}; see systole status` };
    return areStopped(round, ids) ? done : undefined;
  };
  const remove = editing((draft) => removeService(draft, ids));
  const deletion = {
    text: `deleting ${name}`,
    edit: (cib: Cib): Cib => remove(database === undefined ? cib : withOnlyLastPrimary(cib, database)),
  };
  return [
    reversible(text, stop),
    { text, decide, timeoutMs },
    ...(volume === undefined ? [] : [confirmingNewest(volume)]),
    ...(volume === undefined ? [deletion] : [endingRecord(volume.volume, deletion), ...releasing(volume)]),
  ];
}
