/** Plans commands for a cluster that the test describes, whose nodes have every program installed. */
import type { Installation, ServiceSurveyRequest, StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { ClusterSettings } from '@systole/procedures/host';
import { factsOf, present } from '../../../status/test/resilience-support.ts';
import type { ServiceCommand } from '../../src/planning/command.ts';
import { planCommands } from '../../src/planning/plan-commands.ts';
import type { Planned, ServicePlan } from '../../src/planning/plan.ts';
import type { Planning, RouteCall } from '../../src/planning/planner.ts';
import { node } from '../definition/support.ts';

/** Runs a generator, whose requests `answer` gets. */
export function answered<Result>(steps: Planning<Result>, answer: (...args: RouteCall['args']) => unknown): Result {
  for (let next = steps.next(); ; next = steps.next(answer(...next.value.args)))
    if (next.done === true) return next.value;
}

interface Circumstances {
  /** What each node reports about any program. */
  readonly found?: Partial<Installation>;
  /** What each node, by name, remembers about the offline members' use of any unit. */
  readonly absentUsers?: Readonly<Record<string, Readonly<Record<string, boolean>>>>;
  readonly isUpgraded?: boolean;
  /** Receives the requests that are made together. */
  readonly rounds?: (readonly RouteCall[])[];
  /** Receives every survey. */
  readonly surveys?: ServiceSurveyRequest[];
}

export function plannedAll(
  cib: Cib,
  commands: readonly ServiceCommand[],
  { found, absentUsers = {}, isUpgraded = true, surveys = [], rounds = [] }: Circumstances = {},
): readonly Planned[] {
  const status = { ...factsOf(cib).report, node: 'n1', quorate: true, transition: { state: 'idle' } } as StatusReport;
  const online = status.nodes.filter(({ state }) => state === 'online');
  const environment = { cib, status, present, isUpgraded, settings: {} as ClusterSettings, random: () => '0' };
  const answer = (...[route, input]: RouteCall['args']): unknown => {
    if (route === 'previewResilience') return { lowered: [] };
    if (route === 'createVersion') return { version: 'v1', warnings: [] };
    if (route === 'getStatus') return status;
    if (route !== 'surveyService') return {};
    surveys.push(input as ServiceSurveyRequest);
    return {
      parts: online.map(({ name }) => ({
        node: name,
        service: { ...node(name, found), absentUsers: absentUsers[name] },
      })),
      missing: [],
    };
  };
  const planning = planCommands(commands, environment);
  let next = planning.next([]);
  while (next.done !== true) {
    rounds.push(next.value);
    next = planning.next(next.value.map(({ args }) => ({ value: answer(...args) })));
  }
  return next.value;
}

/** @throws SystoleError for a refusal. */
export function planOf(
  cib: Cib,
  command: ServiceCommand,
  circumstances?: Circumstances,
): ServicePlan & Pick<Planned, 'messages'> {
  const [result] = plannedAll(cib, [command], circumstances);
  if (result !== undefined && 'plan' in result) return { ...result.plan, messages: result.messages };
  throw new SystoleError(result?.refusal.code ?? 'failed', result?.refusal.message ?? 'no result');
}
