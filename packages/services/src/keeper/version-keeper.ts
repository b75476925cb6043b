/**
 * Decides how one node gets the version of a service that it should have, and what it reports. The same rules install a new version
 * for a procedure, undo it, and let a node catch up. The daemon and the simulator perform the actions, one at a time for each service.
 */
import type { SavedFiles, VersionKind, VersionReport, VersionState } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { Rollout } from '../versions/rollouts.ts';

/** What a node has on its disk. The host must store it before it performs an action that `changesMachine`. */
export interface Installed {
  /** The last version that was installed completely. */
  readonly version?: string | undefined;
  /** An installation or undo of this version has begun, and has not finished. */
  readonly pending?: string | undefined;
  readonly trial?: Trial | undefined;
  /** The running programs that have not loaded the installed version, as in `LocalInstance.runs`. */
  readonly stale?: readonly string[] | undefined;
  readonly loadsBy?: 'reload' | 'restart' | undefined;
  readonly isUntested?: boolean | undefined;
  readonly saved?: SavedFiles | undefined;
}

/** A version that is installed before it is current. */
interface Trial {
  readonly version: string;
  /** The version that was current when the trial began. */
  readonly base?: string | undefined;
  readonly before: Pick<Installed, 'version' | 'pending'>;
  /** The runs that have had the previous version since before the trial, so that an undo need not disturb them. */
  readonly untouched: readonly string[];
  /** The progress of the release's `--once` command, which never begins a second time. */
  readonly once?: 'begun' | 'done';
}

export interface LocalInstance {
  readonly isRunning: boolean;
  /** Identifies each program of the service that may be running on this node, by its start. */
  readonly runs: readonly string[];
  /** The given runs that may still be running. */
  readonly stillRunning: (runs: readonly string[]) => readonly string[];
  /** Whether the constraints allow the service here. */
  readonly isEligible: () => boolean;
  readonly isManaged: () => boolean;
  readonly isServing: () => boolean;
  readonly hasClients: () => boolean;
  /** Whether another node is about to take over the clients of this instance. */
  readonly awaitsRelief: () => boolean;
  /** Whether a failure or a probe keeps a program from starting here. Undefined until the service has been probed. */
  readonly hasProblems: () => boolean | undefined;
  /** No procedure or other request is restarting the service. */
  readonly mayRestart: () => boolean;
}

export interface Demand {
  readonly self: string;
  /** Monotonic, in milliseconds. */
  readonly now: number;
  readonly hasQuorum: boolean;
  readonly current: string | undefined;
  readonly rollout: Rollout | undefined;
  readonly instance: LocalInstance;
}

export type VersionAction = { readonly version: string } & (
  | { readonly type: 'fetch' | 'check' | 'reload' | 'restart' | 'cleanUp' | 'test' | 'undo' | 'once' }
  /** Tests whether `install` would succeed, and replace no local edit. */
  | { readonly type: 'rehearse'; readonly from: string | undefined }
  | {
      readonly type: 'install';
      readonly from: string | undefined;
      readonly isTrial: boolean;
      /** The installation of another version was interrupted, so `from` does not describe the disk. */
      readonly isMixed: boolean;
    }
);

export const changesMachine = ({ type }: VersionAction): boolean =>
  type === 'install' || type === 'undo' || type === 'once';

export interface ActionResult {
  readonly problem?: string;
  /** After `once`: the command may have run partly. */
  readonly isInterrupted?: boolean;
  /** After `install` and `undo`: how a running instance gets the change. Absent if it need not. */
  readonly loadsBy?: 'reload' | 'restart';
  readonly saved?: SavedFiles;
}

export const keeperTiming = {
  /** How long a start waits for a node's update, before it may use a node with an old version. */
  startWaitMs: 60_000,
  /** How long an update waits for the clients to move to another node. */
  reliefMs: 30_000,
  /** A holder of the version may join at any time, and asking is cheap. */
  fetchRetryMs: 3000,
  /** Any other action is repeated after a time that doubles between these bounds. */
  retryMinMs: 15_000,
  retryMaxMs: 600_000,
} as const;

interface Step {
  readonly state: VersionState;
  readonly action?: VersionAction | undefined;
  readonly awaits?: VersionReport['awaits'];
  /** The change of the machine that is next, even if it cannot begin yet. */
  readonly intent?: string;
  readonly problem?: VersionReport['problem'];
}

export interface KeeperDecision {
  /** Absent if the node has nothing to do with this kind of version. */
  readonly report?: VersionReport;
  readonly action?: VersionAction;
  /** Services whose releases have the same intent share one action. */
  readonly intent?: string;
  /** Nothing depends on the time. */
  readonly isSettled: boolean;
}

interface Attempt {
  readonly version: string;
  readonly problem: string | undefined;
  readonly isInterrupted: boolean;
  readonly count: number;
  readonly retryAt: number;
}

const keyOf = ({ type, version }: VersionAction): string => `${type} ${version}`;

export class VersionKeeper {
  readonly #kind: VersionKind;
  #installed: Installed;
  /** The fetches, rehearsals and checks that have succeeded. */
  readonly #done = new Set<string>();
  /** The actions that have failed, and the latest request for a restart. */
  readonly #attempts = new Map<string, Attempt>();
  /** When the present update began. */
  #updatingSince: number | undefined;
  #awaitsReliefSince: number | undefined;
  /** A probe may have found the service broken or missing before it had its version. */
  #needsCleanUp = false;
  /** Since when the service has been tied to this node, while a procedure replaces the release of its instance. */
  #keptSince: number | undefined;
  #active: VersionAction | undefined;
  #purpose = '';

  constructor(kind: VersionKind, installed: Installed = {}) {
    this.#kind = kind;
    this.#installed = installed;
  }

  /** A new object after every change. */
  get installed(): Installed {
    return this.#installed;
  }

  /** The versions whose archives this node needs. */
  get needed(): readonly string[] {
    const { version, pending, trial } = this.#installed;
    return [version, pending, trial?.version, trial?.before.version].filter((one) => one !== undefined);
  }

  decide(demand: Demand): KeeperDecision {
    const { current, rollout, now } = demand;
    if (this.#active === undefined) this.#observe(demand);
    if (current === undefined && rollout === undefined && !this.#hasWorkLeft) return { isSettled: true };
    const step = this.#step(demand);
    const isUpdating = step.state === 'updating' || step.state === 'reloading';
    this.#updatingSince = isUpdating ? (this.#updatingSince ?? now) : undefined;
    const keepsInstance = this.#keepsInstance(step, demand);
    const isDue = (one: VersionAction): boolean => now >= (this.#attempts.get(keyOf(one))?.retryAt ?? now);
    const chores = this.#chores(demand);
    const action = this.#active === undefined ? [step.action ?? [], chores].flat().find(isDue) : undefined;
    const isWaiting = isUpdating || step.awaits === 'restart' || keepsInstance;
    return {
      report: { ...this.#report(demand, step, chores), ...(keepsInstance && { keepsInstance }) },
      ...defined({ action, intent: step.intent }),
      isSettled: step.action === undefined && chores.length === 0 && !isWaiting,
    };
  }

  begin(action: VersionAction, { current, instance }: Demand): void {
    this.#active = action;
    const { version, pending, trial, stale = [] } = this.#installed;
    if (action.type === 'undo') this.#update({ pending: action.version });
    if (action.type === 'reload' && trial !== undefined) this.#update({ trial: { ...trial, untouched: [] } });
    if (action.type === 'once' && trial !== undefined) this.#update({ trial: { ...trial, once: 'begun' } });
    if (action.type !== 'install') return;
    const untouched = instance.runs.filter((run) => !stale.includes(run));
    const begun = { version: action.version, base: current, before: { version, pending }, untouched };
    this.#update({ pending: action.version, trial: trial ?? (action.isTrial ? begun : undefined) });
  }

  finish(action: VersionAction, result: ActionResult, demand: Demand): void {
    const { problem, loadsBy, saved } = result;
    const { type, version } = action;
    const { trial, stale = [] } = this.#installed;
    const { runs } = demand.instance;
    this.#active = undefined;
    if (this.#keptSince !== undefined && changesMachine(action)) this.#keptSince = demand.now;
    if (problem !== undefined || type === 'restart') return this.#postpone(action, result, demand);
    this.#attempts.delete(keyOf(action));
    if (type === 'fetch' || type === 'rehearse' || type === 'check') this.#done.add(keyOf(action));
    if (type === 'reload') this.#update({ stale: undefined });
    if (type === 'test') this.#update({ isUntested: undefined });
    if (type === 'once' && trial !== undefined) this.#update({ trial: { ...trial, once: 'done' } });
    if (type === 'cleanUp') this.#needsCleanUp = false;
    if (type !== 'install' && type !== 'undo') return;
    const affected = runs.filter((run) => type === 'install' || trial?.untouched.includes(run) !== true);
    this.#needsCleanUp = true;
    this.#update({
      ...(type === 'install' ? { version, pending: undefined } : { ...undone(trial), trial: undefined }),
      stale: loadsBy === undefined ? stale : affected,
      loadsBy: stale.length > 0 && this.#installed.loadsBy === 'restart' ? 'restart' : (loadsBy ?? 'reload'),
      isUntested: type === 'install' && this.#kind === 'release',
      ...defined({ saved }),
    });
  }

  /** The operator has deleted the copies. */
  forgetSaved(): void {
    this.#update({ saved: undefined });
  }

  get #hasWorkLeft(): boolean {
    const { trial, stale = [] } = this.#installed;
    return this.#active !== undefined || trial !== undefined || stale.length > 0 || this.#needsCleanUp;
  }

  #update(changes: Installed): void {
    this.#installed = { ...this.#installed, ...changes };
  }

  #postpone(action: VersionAction, { problem, isInterrupted = false }: ActionResult, { now, rollout }: Demand): void {
    const { fetchRetryMs, retryMinMs, retryMaxMs } = keeperTiming;
    const { type, version } = action;
    const count = this.#attempts.get(keyOf(action))?.count ?? 0;
    const delayMs = type === 'fetch' ? fetchRetryMs : Math.min(retryMaxMs, retryMinMs * 2 ** count);
    // A version that has failed its trial is withdrawn.
    const isFinal = version === rollout?.version && !['fetch', 'undo', 'restart', 'cleanUp'].includes(type);
    this.#attempts.set(keyOf(action), {
      version,
      problem,
      isInterrupted,
      count: count + 1,
      retryAt: isFinal ? Infinity : now + delayMs,
    });
  }

  /**
   * An installer may stop the instance, and a bad release may crash it. A failover would only start the same untested release elsewhere,
   * so the service stays here until the release has been tested or undone, or for as long as a start waits for an update.
   */
  #keepsInstance({ state, intent }: Step, { rollout, instance, self, now }: Demand): boolean {
    const isRestored = state === 'ready' && instance.isRunning;
    if (this.#kind === 'files' || rollout === undefined || isRestored) this.#keptSince = undefined;
    else if (intent !== undefined && instance.isRunning && (rollout.nodes.includes(self) || this.#installed.trial))
      this.#keptSince ??= now;
    if (this.#keptSince === undefined) return false;
    // No other node may start the release before its migration.
    const awaitsOnce = rollout?.onceOn === self && rollout.nodes.includes(self) && state === 'updating';
    return awaitsOnce || now - this.#keptSince < keeperTiming.startWaitMs;
  }

  /** Only a member with quorum knows what has become of a trial. */
  #observe(demand: Demand): void {
    const { current, hasQuorum, instance, rollout } = demand;
    const { trial, stale = [] } = this.#installed;
    if (trial !== undefined && hasQuorum && current !== trial.base) this.#update({ trial: undefined });
    const running = instance.stillRunning(stale);
    if (running.length < stale.length) this.#update({ stale: running });
    if (this.#needsCleanUp && instance.hasProblems() === false) this.#needsCleanUp = false;
    const purpose = [current, wantedBy(demand)].join();
    if (purpose === this.#purpose) return;
    this.#purpose = purpose;
    this.#attempts.clear();
    const known = [current, rollout?.version];
    for (const key of this.#done) if (!known.some((version) => key.endsWith(` ${version}`))) this.#done.delete(key);
  }

  #step(demand: Demand): Step {
    const { current, instance } = demand;
    const { version, pending, trial } = this.#installed;
    const wanted = wantedBy(demand);
    const isTrial = wanted !== current;
    if (trial !== undefined && trial.version !== wanted)
      return this.#change({ type: 'undo', version: trial.version }, demand);
    if (wanted === undefined || (version === wanted && pending === undefined))
      return this.#once(demand) ?? this.#load(wanted ?? version ?? '', isTrial, demand);
    if (!isTrial && this.#active === undefined && !instance.isEligible()) return { state: 'excluded' };
    const fetch = { type: 'fetch', version: wanted } as const;
    if (!this.#done.has(keyOf(fetch)))
      return { state: this.#updateState(demand), action: fetch, intent: `install ${wanted}` };
    const isMixed = (trial === undefined ? pending : trial.before.pending) !== undefined && pending !== wanted;
    return this.#change(
      { type: 'install', version: wanted, from: this.#predecessor(demand), isTrial, isMixed },
      demand,
    );
  }

  /** The files of an earlier service with the same name are no previous version. */
  #predecessor({ current }: Demand): string | undefined {
    return current === undefined ? undefined : this.#installed.version;
  }

  /** A publish replaces files beside an instance that keeps its clients. */
  #updateState(demand: Demand): VersionState {
    const isTrial = this.#installed.trial !== undefined || wantedBy(demand) !== demand.current;
    return this.#kind === 'files' && isTrial ? 'reloading' : 'updating';
  }

  /** Without quorum, the CIB may be older than the disk. Even then, half of a set of files must not stay. */
  #change(action: VersionAction, demand: Demand): Step {
    const [state, intent] = [this.#updateState(demand), keyOf(action)];
    if (this.#active !== undefined) return { state, action, intent };
    if (!demand.hasQuorum && !(this.#kind === 'files' && this.#installed.pending !== undefined))
      return { state: 'overdue' };
    const mayAct = demand.instance.isManaged() && (this.#kind === 'files' || this.#isRelieved(demand));
    return { state, action: mayAct ? action : undefined, intent };
  }

  /** Undefined unless the instance has yet to wait for the `--once` command. */
  #once({ self, rollout, hasQuorum }: Demand): Step | undefined {
    const { version = '', once } = this.#installed.trial ?? {};
    if (rollout?.onceOn !== self || rollout.version !== version || once === 'done') return undefined;
    const action = { type: 'once', version } as const;
    const step = { state: 'updating', intent: keyOf(action) } as const;
    if (once === undefined || this.#active !== undefined) return { ...step, action: hasQuorum ? action : undefined };
    const { problem = '--once was interrupted', isInterrupted = true } = this.#attempts.get(keyOf(action)) ?? {};
    const text = isInterrupted ? `${problem}, and may have run partly` : problem;
    return { ...step, problem: { version, text, ...(isInterrupted && { isInterrupted }) } };
  }

  #isRelieved({ instance, now }: Demand): boolean {
    this.#awaitsReliefSince = instance.awaitsRelief() ? (this.#awaitsReliefSince ?? now) : undefined;
    return now - (this.#awaitsReliefSince ?? -Infinity) >= keeperTiming.reliefMs;
  }

  /** What remains once the version is on the disk. During a trial, the procedure restarts the instance. */
  #load(version: string, isTrial: boolean, demand: Demand): Step {
    const { self, rollout, instance, hasQuorum } = demand;
    const { stale = [], loadsBy = 'reload', isUntested = false } = this.#installed;
    const [busy, isStale] = [this.#updateState(demand), stale.length > 0 && instance.isRunning];
    // A procedure's own rollback is no reason for the address to move.
    const isInPlace = this.#kind === 'files' && rollout !== undefined;
    const [check, reload] = [{ type: 'check', version } as const, { type: 'reload', version } as const];
    const needsCheck = this.#kind === 'files' && (isTrial || isStale) && !this.#done.has(keyOf(check));
    if (needsCheck) return { state: isInPlace ? 'reloading' : busy, action: check };
    if (this.#needsCleanUp && hasQuorum && instance.hasProblems() === true)
      return { state: isInPlace ? 'reloading' : busy, action: { type: 'cleanUp', version } };
    if (isStale) {
      const waiting = { state: isInPlace ? 'ready' : 'untested', awaits: loadsBy } as const;
      if (isTrial && (loadsBy === 'restart' || rollout?.loading.includes(self) !== true)) return waiting;
      if (!instance.isManaged()) return waiting;
      if (loadsBy === 'reload') return { ...waiting, state: isInPlace ? 'reloading' : 'untested', action: reload };
      const mayRestart = hasQuorum && instance.mayRestart() && this.#isRelieved(demand);
      return { ...waiting, state: 'untested', action: mayRestart ? { type: 'restart', version } : undefined };
    }
    this.#awaitsReliefSince = undefined;
    if (!isUntested) return { state: 'ready' };
    if (!instance.isRunning) return { state: 'untested' };
    return { state: 'untested', awaits: 'test', action: instance.isServing() ? { type: 'test', version } : undefined };
  }

  /** Every member stores the current version and that of a procedure, so that any of them can supply it. */
  #chores({ self, current, rollout }: Demand): readonly VersionAction[] {
    const { version, trial } = this.#installed;
    const fetches = [rollout?.version ?? [], current ?? []]
      .flat()
      .map((one) => ({ type: 'fetch', version: one }) as const);
    const isPlanned = this.#kind === 'files' && rollout?.planned.includes(self) === true && trial === undefined;
    const from = current === undefined ? undefined : version;
    const rehearsals =
      isPlanned && this.#done.has(`fetch ${rollout.version}`)
        ? [{ type: 'rehearse', version: rollout.version, from } as const]
        : [];
    return [...fetches, ...rehearsals].filter((one) => !this.#done.has(keyOf(one)));
  }

  #report({ now, rollout }: Demand, step: Step, chores: readonly VersionAction[]): VersionReport {
    const { version, pending, trial, saved } = this.#installed;
    const failureOf = (action: VersionAction | undefined) => {
      const { problem: text } = (action && this.#attempts.get(keyOf(action))) ?? {};
      return action === undefined || text === undefined ? undefined : { version: action.version, text };
    };
    const failure = failureOf(step.action);
    const preparations = chores.filter((one) => one.version === rollout?.version);
    // The failure of a trial is the procedure's to handle, and must not stop an instance that still has the previous version.
    const hasFailed = failure !== undefined && (failure.version !== rollout?.version || step.action?.type === 'undo');
    const isOverdue = now - (this.#updatingSince ?? now) >= keeperTiming.startWaitMs;
    return {
      state: hasFailed ? 'failed' : isOverdue ? 'overdue' : step.state,
      ...defined({
        version: pending === undefined ? version : undefined,
        trial: trial && { version: trial.version, ...defined({ base: trial.base }) },
        prepared: preparations.length === 0 ? rollout?.version : undefined,
        awaits: step.awaits,
        problem: step.problem ?? preparations.map(failureOf).find(Boolean) ?? failure,
        saved,
      }),
    };
  }
}

const wantedBy = ({ self, current, rollout }: Demand): string | undefined =>
  rollout?.nodes.includes(self) === true ? rollout.version : current;

const undone = (trial: Trial | undefined): Installed => ({
  version: trial?.before.version,
  pending: trial?.before.pending,
});
