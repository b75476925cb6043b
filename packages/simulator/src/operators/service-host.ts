/** Runs a `service` command with the production code. Its daemon plans it at once, from what the model of the machines reports. */
import type { Gathered, JsonRouteId, NewVersion, ServicePlanRequest, ServiceSurveyRequest } from '@systole/api';
import { withQuorum } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { call, type Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { executeCommand } from '@systole/services/execution/execute';
import { type Call, type CommandHost, type Execution, forward, intercepted } from '@systole/services/execution/host';
import type { ServiceCommand } from '@systole/services/planning/command';
import { planCommand } from '@systole/services/planning/plan-command';
import type { Planned } from '@systole/services/planning/plan';
import { unavailable, type Terminal } from './terminal.ts';

export interface Machines {
  /** What the online members find. */
  readonly survey?: (request: ServiceSurveyRequest) => readonly NodeSurvey[];
  readonly createVersion?: () => NewVersion;
  /** Called with each plan or refusal. */
  readonly planned?: (result: Planned) => void;
  /** Makes the planner's random values differ between commands. */
  readonly seed: number;
}

/** The calls that only concern a terminal. The laws judge what a command has done to other services. */
const ignored: readonly Call['name'][] = ['announce', 'waiting', 'started', 'deferInterrupts', 'needFulfilled'];

function reply(terminal: Terminal, machines: Machines, route: JsonRouteId, input: object): unknown {
  const replies: Partial<Record<JsonRouteId, () => unknown>> = {
    planServices: () => ({
      results: (input as ServicePlanRequest).commands.map((one) => plan(terminal, machines, one as ServiceCommand)),
    }),
    surveyService: (): Gathered => ({
      parts: machines.survey?.(input as ServiceSurveyRequest).map(({ node, ...service }) => ({ node, service })) ?? [],
      missing: [],
    }),
    createVersion: () => machines.createVersion?.(),
    getStatus: () => terminal.report,
    getResourceLogs: () => ({ logs: [], missing: [] }),
    // The operator gets no advice, and so also makes the changes that it would warn of.
    listDevices: () => ({}),
    getResilience: () => ({}),
    previewResilience: () => ({ lowered: [] }),
  };
  const answer = replies[route]?.();
  if (answer === undefined) throw new Error(`the simulator has no answer to ${route}`);
  return answer;
}

function plan(terminal: Terminal, machines: Machines, command: ServiceCommand): Planned {
  const [{ cib, settings, wall }, status] = [terminal.seen ?? unavailable(), terminal.report];
  let draws = 0;
  const planning = planCommand(command, {
    cib: withQuorum(cib, status.quorate),
    status,
    settings,
    present: { now: wall, timeZone: 'UTC' },
    isUpgraded: true,
    random: (bytes) => (machines.seed * 16 + (draws += 1)).toString(16).padStart(2 * bytes, '0'),
  });
  let next = planning.next();
  while (next.done !== true) next = planning.next(reply(terminal, machines, ...next.value.args));
  machines.planned?.(next.value);
  return next.value;
}

export function serviceSteps(
  terminal: Terminal,
  command: ServiceCommand,
  machines: Machines,
  run: Run,
): Steps<unknown> {
  function* answer(asked: Call): Execution<unknown> {
    if (asked.name === 'request')
      return reply(terminal, machines, ...(asked.args as Parameters<CommandHost['request']>));
    if (asked.name === 'choose') throw new SystoleError('refused', 'the simulated operator answers no questions');
    if (asked.name === 'observe') return { ...(yield* call('observe')), status: terminal.report };
    return ignored.includes(asked.name) ? undefined : yield* forward(asked);
  }
  // Only the calls of a procedure are left.
  return intercepted(executeCommand(command, { newRun: () => run }), answer) as Steps<unknown>;
}
