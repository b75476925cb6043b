/**
 * Executes `service` commands for the API and the console, with the code that the shell uses. That code only waits and reports: the
 * query process plans, and the daemons drive the procedure.
 */
import { randomUUID } from 'node:crypto';
import type { ActionProgress } from '@systole/api';
import type { Client } from '@systole/api/client';
import { unspecific } from '@systole/diagnostics/outcome/wanted-state';
import { defined, ok, SystoleError } from '@systole/kernel';
import { executeOn, type Host } from '@systole/procedures/execute';
import type { Observation, ProcedureHost } from '@systole/procedures/host';
import { isOnlyRetrying } from '@systole/procedures/retries';
import { defaultTimeoutMs, Run } from '@systole/procedures/run';
import { executeCommand } from '@systole/services/execution/execute';
import type { CommandHost } from '@systole/services/execution/host';
import type { ServiceCommand } from '@systole/services/planning/command';
import type { ServicePlan } from '@systole/services/planning/plan';
import { networkReport } from '@systole/status/network-report';
import { createApp } from './app.ts';
import type { Backend, Caller, CommandAnswer, RunningCommand } from './request/backend.ts';
import { CallerAccess } from './request/caller-access.ts';
import { followRequest, pause } from './request/follow-request.ts';
import { ownClient } from './request/own-client.ts';
import type { App } from './request/respond.ts';

/** Each command reads the status five times a second, for as long as its procedure or job lasts. */
const commandsMax = 64;
const retryMs = 5000;

type ClusterCalls = Pick<ProcedureHost, 'observe' | 'begin' | 'control' | 'sleep'> &
  Pick<CommandHost, 'request' | 'needFulfilled'>;

export class ServiceCommands {
  readonly #backend: Backend;
  readonly #app: App;
  #running = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#app = createApp(backend);
  }

  async run(
    command: ServiceCommand,
    caller: Caller,
    onProgress?: (progress: ActionProgress) => void,
  ): Promise<RunningCommand> {
    if (this.#running >= commandsMax) {
      const message = `${commandsMax} service commands are in progress on this node; try again when one has finished`;
      const started = { ok: false, code: 'tooMany', message, details: { retryMs } } as const;
      return { started, ended: Promise.resolve(started) };
    }
    const remarks: string[] = [];
    const remark = (text: string): void => void remarks.push(text);
    const reportOf = ({ action, differences, steps, digests }: ServicePlan, text: string, runId?: string) =>
      ok({ action, differences, text, remarks: [...remarks], ...defined({ steps, digests, runId }) });
    const first = Promise.withResolvers<CommandAnswer>();
    const host: Host<CommandHost & ClusterCalls & Pick<ProcedureHost, 'progress' | 'remark'>> = {
      ...this.#clusterCalls(ownClient(this.#app, caller), caller, command, remark),
      remark,
      progress: () => undefined,
      announce: () => undefined,
      deferInterrupts: () => undefined,
      choose: (_question, [byDefault = '']) => byDefault,
      waiting: (waitsFor) => onProgress?.({ waitsFor }),
      started: (plan, runId) => {
        onProgress?.(defined({ runId }));
        first.resolve(reportOf(plan, '', runId));
      },
    };
    const newRun = (): Run => new Run({ runId: randomUUID(), user: caller.user, isForced: command.isForced === true });
    this.#running += 1;
    const ended = executeOn(host, executeCommand(command, { newRun }))
      .then((result): CommandAnswer => {
        if (result === undefined) throw new SystoleError('refused', 'the command was not confirmed');
        return reportOf(result.plan, result.text);
      })
      .catch((error: unknown): CommandAnswer => {
        const { code, message, details } =
          error instanceof SystoleError
            ? error
            : new SystoleError('failed', `the command for ${command.name} has crashed: ${String(error)}`);
        return { ok: false, code, message, details };
      })
      .finally(() => (this.#running -= 1));
    return { started: await Promise.race([first.promise, ended]), ended };
  }

  #clusterCalls(
    client: Client,
    caller: Caller,
    { isForced = false }: ServiceCommand,
    remark: (text: string) => void,
  ): Host<ClusterCalls> {
    const backend = this.#backend;
    const access = new CallerAccess(backend, caller);
    return {
      observe: async (): Promise<Observation> => {
        const status = await access.currentStatus();
        const { cib, isClusterIdle, remainingActions } = backend.node;
        return {
          cib: access.cib(),
          status,
          settings: networkReport(backend),
          isIdle: isClusterIdle || isOnlyRetrying(cib, remainingActions),
          remaining: isClusterIdle ? [] : remainingActions,
          now: backend.now(),
          wall: backend.wall(),
        };
      },
      request: (route, input) => client.request(route, input),
      begin: async ({ input, ...claim }, author) =>
        void (await client.startProcedure({ ...claim, ...author, input: input as Readonly<Record<string, unknown>> })),
      control: async (runId, action) => void (await client.controlProcedure({ runId, action })),
      sleep: (ms) => pause(backend, ms),
      needFulfilled: async (touched, before) => {
        const change = { before, after: before.cib, forecast: { touched, stops: [] } };
        const request = { wanted: unspecific, change, isForced };
        const outcome = await followRequest(backend, access, request, { command: '', timeoutMs: defaultTimeoutMs });
        for (const warning of outcome.warnings) remark(`warning: ${warning}`);
        if (!outcome.isFulfilled) throw new SystoleError('failed', outcome.text ?? '');
      },
    };
  }
}
