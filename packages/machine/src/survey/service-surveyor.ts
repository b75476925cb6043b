/** Answers the surveys of the `service` commands for this machine, and runs their orders. An order may outlast the query that brought it. */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type {
  ReplicationLogin,
  ServiceAction,
  ServiceListener,
  ServiceSurvey,
  ServiceSurveyRequest,
  StorageSurvey,
} from '@systole/api';
import { defined, ignoreCodes, printable } from '@systole/kernel';
import { type AgentPlaces, driverPath } from '@systole/ra';
import { tryConnections } from '@systole/ra/connections';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import { guardDropInOf } from '@systole/ra/unit-files';
import { has } from '@systole/ra/unit-markers';
import { runFile } from '../system/run-file.ts';
import { inspectionMs, programMs, systemctlOutput } from '../system/systemctl.ts';
import { disableUnit } from '../units/unit-links.ts';
import { composeSurveyMs, installation, unitsOfService } from './installation.ts';
import { PortProbe } from './port-probe.ts';
import { SlowReplies } from './slow-replies.ts';

/** Quick work is finished in the same reply. The member that asks waits 8 s, much of which a busy node needs to start processes. */
const replyWithinMs = 1500;
/** The first reply to a full survey waits for most of the 8 s, which usually saves a second request. */
const inspectionWaitMs = 6000;
/** How long the result of a disk inspection is kept, while the command waits for other nodes. */
const storageKeptMs = 120_000;
/** Longer than any stop timeout that the command waits for. */
const actionTimeoutMs = 3_600_000;
const checkTimeoutMs = 2000;
/** How long the daemon may take to remove the guard and the drop-ins of a deleted resource. */
const unguardMs = 20_000;

interface Job {
  readonly order: string;
  readonly done: Promise<void>;
  isBusy: boolean;
  problem?: string;
}

export class ServiceSurveyor {
  readonly storage = new SlowReplies<StorageSurvey>({ waitMs: replyWithinMs, replayMs: storageKeptMs });
  readonly logins = new SlowReplies<ReplicationLogin>({ waitMs: replyWithinMs });
  readonly databases = new SlowReplies<object>({ waitMs: replyWithinMs, replayMs: storageKeptMs });
  readonly #self: string;
  readonly #places: AgentPlaces;
  /** The last order for each service name. Orders for one service run in sequence. */
  readonly #jobs = new Map<string, Job>();
  readonly #probe = new PortProbe();
  readonly #inspections = new SlowReplies<ServiceSurvey>({ waitMs: replyWithinMs, firstWaitMs: inspectionWaitMs });

  constructor(self: string, places: AgentPlaces) {
    this.#self = self;
    this.#places = places;
  }

  async reply(request: ServiceSurveyRequest): Promise<ServiceSurvey> {
    if (request.isFull !== true) return await this.#survey(request);
    const found = await this.#inspections.reply(JSON.stringify(request), () => this.#survey(request));
    return found ?? { isBusy: false, listeners: [], isInspecting: true };
  }

  async #survey(request: ServiceSurveyRequest): Promise<ServiceSurvey> {
    const { name, orders = [], url, connect, listen, isFull } = request;
    if (listen !== undefined) await this.#probe.listen(listen);
    for (const { node, action } of orders) if (node === this.#self) this.#begin(action, request);
    const job = this.#jobs.get(name);
    if (job !== undefined) await Promise.race([job.done, sleep(replyWithinMs, undefined, { ref: false })]);
    const { isBusy = false, problem: actionProblem } = job ?? {};
    // Only a full inspection may outlast the query.
    const unitTimeoutMs = isFull === true ? inspectionMs : programMs;
    const [listeners, checkProblem, connections, found] = await Promise.all([
      listenersOf(isFull === true ? request.unit : undefined, unitTimeoutMs),
      url && this.#checkProblem(url),
      connect && tryConnections(connect),
      isFull === true
        ? installation(request, (action) => this.#compose(action, request, composeSurveyMs), this.#places.agentState)
        : undefined,
    ]);
    return {
      isBusy,
      listeners,
      ...defined({ actionProblem, checkProblem, connections, installation: found }),
    };
  }

  #begin(action: ServiceAction, request: ServiceSurveyRequest): void {
    const order = [action, request.unit, request.compose].join(' ');
    const last = this.#jobs.get(request.name);
    // An order is repeated whenever a reply is late. On a slow machine, the repetitions would queue up faster than they finish.
    if (last?.isBusy === true && last.order === order) return;
    const previous = last?.done ?? Promise.resolve();
    const job: Job = {
      order,
      isBusy: true,
      done: previous
        .then(() => this.#act(action, request))
        .catch((error: unknown) => void (job.problem = reasonOf(error)))
        .finally(() => (job.isBusy = false)),
    };
    this.#jobs.set(request.name, job);
  }

  async #act(action: ServiceAction, request: ServiceSurveyRequest): Promise<void> {
    const { unit, compose } = request;
    if (compose !== undefined && action !== 'disable' && action !== 'enable')
      await this.#compose(action, request, actionTimeoutMs);
    if (unit === undefined) return;
    if (action === 'restore' || action === 'reset') {
      const end = performance.now() + unguardMs;
      while ((existsSync(guardDropInOf(unit)) || has(unit, 'prepared')) && performance.now() < end) await sleep(200);
      // This fails if systemd has already forgotten the unit. It may have to wait for a slow reload.
      await systemctlOutput(actionTimeoutMs, 'reset-failed', '--', unit);
    }
    if (action === 'restore') await runFile('systemctl', ['start', '--', unit], { timeout: actionTimeoutMs });
    if (action === 'disable') await disableUnit(unit, actionTimeoutMs);
    if (action === 'enable') await runFile('systemctl', ['enable', '--', unit], { timeout: actionTimeoutMs });
    if (action === 'stop') {
      // Unlike `systemctl stop`, the driver also ends the workers that KillMode=process leaves behind.
      const env = {
        PATH: process.env['PATH'],
        SYSTOLE_NODE: process.execPath,
        HA_RSCTMP: this.#places.agentState,
        SYSTOLE_TIMEOUT_MS: `${actionTimeoutMs}`,
      };
      await runFile(this.#places.systemdDriver, ['stop', unit], { env, timeout: actionTimeoutMs });
    }
  }

  async #compose(action: string, { name, compose, engine }: ServiceSurveyRequest, timeout: number): Promise<string> {
    const env = {
      PATH: process.env['PATH'],
      HOME: process.env['HOME'],
      OCF_RESOURCE_INSTANCE: name,
      OCF_RESKEY_directory: compose,
      OCF_RESKEY_engine: engine,
      OCF_RESKEY_CRM_meta_timeout: '100000',
    };
    try {
      return (await runFile(`${this.#places.own}/compose/compose`, [action], { env, timeout })).stdout;
    } catch (error) {
      throw new Error(reasonOf(error), { cause: error });
    }
  }

  async #checkProblem(target: string): Promise<string | undefined> {
    if (parseHealthCheck(target).kind !== 'network') return undefined;
    const env = { PATH: process.env['PATH'], SYSTOLE_NODE: process.execPath };
    const job = { target, timeoutMs: checkTimeoutMs, remainingMs: programMs, waits: false, monitor: [] };
    const run = runFile(driverPath(this.#places, 'health-check'), [], { env, timeout: programMs });
    run.child.stdin?.on('error', () => run.child.kill()).end(JSON.stringify(job));
    return await run.then(() => undefined, reasonOf);
  }
}

function reasonOf(error: unknown): string {
  const {
    stderr = '',
    killed,
    cmd = 'a command',
    message,
  } = error as Error & { readonly stderr?: string; readonly cmd?: string; readonly killed?: boolean };
  if (killed === true)
    return `${printable(cmd)} has timed out; check the node's load and that the command responds, and try again`;
  const reason = [...stderr.matchAll(/ocf-exit-reason:(.+)/g)].at(-1)?.[1];
  return printable(reason ?? (stderr.trim().replaceAll('\n', '; ') || message));
}

/** Empty without `ss`. Before iproute2 5.9, it cannot show a socket's cgroup. */
async function listenersOf(unit: string | undefined, unitTimeoutMs: number): Promise<readonly ServiceListener[]> {
  const list = (...more: readonly string[]) => runFile('ss', ['-Hltnp', ...more], { timeout: inspectionMs });
  const [output, own] = await Promise.all([
    list('--cgroup').catch(() => list().catch(ignoreCodes('ENOENT'))),
    unit === undefined ? [] : unitsOfService(unit, unitTimeoutMs),
  ]);
  return [...(output?.stdout ?? '').matchAll(/^LISTEN +\d+ +\d+ +([^\s%]+)(?:%\S+)?:(\d+) (.*)$/gm)].map(
    ([, address = '', port, rest = '']) => ({
      address,
      port: Number(port),
      ...defined({ process: /users:\(\("([^"]+)"/.exec(rest)?.[1] }),
      ...(own.some((name) => rest.includes(`/${name}`)) && { isOwn: true }),
    }),
  );
}
