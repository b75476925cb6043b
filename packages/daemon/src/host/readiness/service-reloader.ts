/** Runs this member's steps of `systole service reload`. A step finishes by itself, even if the command is interrupted. */
import { mkdir, rm, utimes, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ReloadResult, ServiceReloadRequest } from '@systole/api';
import {
  type Cib,
  echoesIn,
  failsClients,
  isPendingVerdict,
  type Reachability,
  verdictWaitMs,
  withoutCredentials,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { type UnitService, unitServices } from '@systole/diagnostics/findings/service-units';
import { withParts } from '@systole/diagnostics/findings/unit-facts';
import { printable } from '@systole/kernel';
import { SlowReplies } from '@systole/machine/survey/slow-replies';
import { runFile } from '@systole/machine/system/run-file';
import { inspectionMs } from '@systole/machine/system/systemctl';
import { healthCheckProblem, type RunCommand } from '@systole/machine/units/unit-health-check';
import { queryUnits } from '@systole/machine/units/units';
import { type AgentPlaces, checkExitCode, reloadMarkerOf } from '@systole/ra';
import { serviceNamed } from '@systole/services/parts';
import type { LocalStandbyChecks } from './local-standby-checks.ts';
import { invocationOf } from './stray-copies.ts';
import { workersOf } from './worker-processes.ts';

/** A quick step is finished in the same reply. */
const replyWithinMs = 4000;
/** Longer than systemd's default timeout for a reload. */
const reloadTimeoutMs = 120_000;
/** Most reload commands only send a signal, and the old configuration keeps serving for a moment. */
const settleMs = 2000;
/** How long a reloaded service may take to pass its health check. */
const recoveryMs = 5000;
const pollMs = 100;
/** How long a server may take to load a large configuration. */
const newWorkersMs = 15_000;
const workersPollMs = 500;
/** How long a result is kept for the command to fetch. */
const resultKeptMs = 60_000;

interface ReloaderParts {
  readonly self: string;
  readonly cib: () => Cib;
  readonly present: () => Present;
  readonly places: AgentPlaces;
  readonly run: RunCommand;
  readonly standbyChecks: Pick<LocalStandbyChecks, 'commandFailures' | 'hasCommand'>;
  /** Makes the client probes test this node's instance again. */
  readonly retest: (service: string) => void;
  readonly verdictOf: (service: string) => Reachability | undefined;
}

export class ServiceReloader {
  readonly #parts: ReloaderParts;
  readonly #steps = new SlowReplies<ReloadResult>({ waitMs: replyWithinMs, replayMs: resultKeptMs });
  /** The last step of each service. Steps run in sequence, because certificate hooks on several nodes may overlap. */
  readonly #last = new Map<string, Promise<unknown>>();

  constructor(parts: ReloaderParts) {
    this.#parts = parts;
  }

  /** Undefined while the step is in progress, or if it is not for this member. */
  async reply(request: ServiceReloadRequest): Promise<ReloadResult | undefined> {
    if (!request.nodes.includes(this.#parts.self)) return undefined;
    return await this.#steps.reply(request.id, () => this.run(request, { hasOutput: true }));
  }

  /** Runs the step on this member, after the earlier steps of its service. With `hasOutput`, the result must not be stored. */
  run(request: ServiceReloadRequest, { hasOutput = false } = {}): Promise<ReloadResult> {
    const { name } = request;
    const step: Promise<ReloadResult> = (this.#last.get(name) ?? Promise.resolve())
      .then(() => this.#run(request, hasOutput))
      .catch((error: unknown) => ({ problems: [(error as Error).message], units: [], unsupported: [] }))
      .then((result) => {
        if (this.#last.get(name) === step) this.#last.delete(name);
        const secrets = echoesIn(this.#parts.cib().configuration);
        const problems = result.problems.map((text) => printable(withoutCredentials(text, secrets)));
        return { ...result, problems };
      });
    this.#last.set(name, step);
    return step;
  }

  async reloadableUnits(name: string) {
    const { self, cib, present } = this.#parts;
    const { servers } = serviceNamed(cib().configuration, name);
    const all = unitServices(cib(), self, present());
    const services = servers.flatMap((id) =>
      all.filter((one) => one.id === id && one.unit !== undefined && !one.isJob),
    );
    const names = services.flatMap(({ unit }) => unit ?? []);
    const facts = await queryUnits(names, inspectionMs);
    if (facts.size === 0 && names.length > 0) throw new Error('systemd did not respond');
    const canReload = (unit: string): boolean => facts.get(unit)?.canReload === true;
    // A part that is not running, such as a finished job, reads its configuration when it starts.
    const reloadable = (unit: string): readonly string[] =>
      withParts(unit, facts).filter((one) => canReload(one) && (one === unit || facts.get(one)?.isActive === true));
    const units = [...new Set(names.flatMap(reloadable))];
    const unsupported = [
      ...names.filter((unit) => reloadable(unit).length === 0),
      ...servers.filter((id) => !services.some((one) => one.id === id)),
    ];
    return { servers, services, units, unsupported };
  }

  /** Whether a reload can show that every program accepts its files: by its standby check, or by new worker processes. */
  async canProveReload(name: string): Promise<boolean> {
    const { services } = await this.reloadableUnits(name);
    for (const { id, unit = '' } of services)
      if (!this.#parts.standbyChecks.hasCommand(id) && (await workersOf(unit)).size === 0) return false;
    return true;
  }

  async #run({ name, step }: ServiceReloadRequest, hasOutput: boolean): Promise<ReloadResult> {
    const { standbyChecks } = this.#parts;
    const { servers, services, units, unsupported } = await this.reloadableUnits(name);
    if (step === 'check')
      return { problems: (await standbyChecks.commandFailures(servers, { hasOutput })) ?? [], units, unsupported };
    const workers = new Map(await Promise.all(units.map(async (unit) => [unit, await workersOf(unit)] as const)));
    const observable = [...workers].filter(([, pids]) => pids.size > 0);
    const failures = await this.#reload(units, services);
    const problems = failures.length > 0 ? failures : (await Promise.all(observable.map(rejectionBy))).flat();
    const confirmed = problems.length === 0 ? observable.map(([unit]) => unit) : [];
    const verdict = problems.length === 0 ? await this.#newVerdict(name) : undefined;
    const unreachable = failsClients(verdict) ? { unreachable: { reason: verdict.reason, cause: verdict.cause } } : {};
    return { problems, units, unsupported, confirmed, ...unreachable };
  }

  async #newVerdict(service: string): Promise<Reachability | undefined> {
    const { retest, verdictOf } = this.#parts;
    if (verdictOf(service) === undefined) return undefined;
    retest(service);
    const began = performance.now();
    do await sleep(pollMs);
    while (isPendingVerdict(verdictOf(service)) && performance.now() - began < verdictWaitMs(verdictOf(service)));
    return verdictOf(service);
  }

  async #reload(units: readonly string[], services: readonly UnitService[]): Promise<readonly string[]> {
    const { self: node, places } = this.#parts;
    const invocations = units.map(invocationOf);
    // One member's reload may also fail the check of another.
    const markers = services.map(({ id }) => reloadMarkerOf(id, places));
    try {
      await markUntil(markers, Date.now() + units.length * reloadTimeoutMs);
      for (const unit of units) await reloadUnit(unit);
      await markUntil(markers, Date.now() + settleMs + recoveryMs);
      await sleep(settleMs);
      const checks = await Promise.all(
        services.map((one) => healthCheckProblem(one, { node, places, run: this.#parts.run, waitMs: recoveryMs })),
      );
      const exited = units.filter((unit, index) => invocationOf(unit) !== invocations[index]);
      if (exited.length > 0) return exited.map((unit) => `${unit} exited after its reload`);
      return checks.flatMap((one) =>
        one === undefined || one.code === checkExitCode.degraded ? [] : `the health check fails: ${one.reason}`,
      );
    } finally {
      await Promise.all(markers.map((path) => rm(path, { force: true })));
    }
  }
}

async function rejectionBy([unit, before]: readonly [string, ReadonlySet<number>]): Promise<readonly string[]> {
  for (const end = performance.now() + newWorkersMs; performance.now() < end; await sleep(workersPollMs))
    if (!(await workersOf(unit)).isSubsetOf(before)) return [];
  return [`${unit} has started no new worker processes, so it still uses the previous configuration`];
}

/** A marker expires at its modification time, so one that outlives the daemon needs no cleanup. */
async function markUntil(markers: readonly string[], at: number): Promise<void> {
  for (const path of markers) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, '', { flag: 'a' });
    await utimes(path, at / 1000, at / 1000);
  }
}

/** The job mode keeps the reload from replacing a stop that the cluster has queued. */
async function reloadUnit(unit: string): Promise<void> {
  try {
    await runFile('systemctl', ['reload', '--job-mode=fail', '--', unit], { timeout: reloadTimeoutMs });
  } catch (error) {
    const { stderr = '', killed, message } = error as Error & { readonly stderr?: string; readonly killed?: boolean };
    const reason = killed === true ? `timed out after ${reloadTimeoutMs / 1000} s` : stderr.split('\n')[0] || message;
    throw new Error(`systemctl reload ${unit} failed: ${reason}`, { cause: error });
  }
}
