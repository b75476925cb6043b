/**
 * The plans of `service` commands that are in progress in the query process. Each query advances one to its next requests, which the
 * daemon executes with the caller's permissions. Other queries are answered meanwhile.
 */
import { randomBytes } from 'node:crypto';
import type { Cib } from '@systole/cib';
import type { AgentCatalog } from '@systole/diagnostics/questions/agent-forms';
import type { QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import { ok, SystoleError } from '@systole/kernel';
import type { ServiceCommand } from '@systole/services/planning/command';
import type { Planned, Refusal } from '@systole/services/planning/plan';
import { type JointPlanning, planCommands } from '@systole/services/planning/plan-commands';
import type { ClusterView, RouteCall } from '@systole/services/planning/planner';

export type PlanningReply = { readonly value: unknown } | Refusal;

export type PlanningStep = { readonly session: string } & (
  | {
      readonly commands: readonly ServiceCommand[];
      readonly view: Omit<ClusterView, 'cib'>;
      /** The agents validate their parameters as root. */
      readonly mayRunAgents: boolean;
    }
  | { readonly replies: readonly PlanningReply[] }
);

export type PlanningProgress = { readonly calls: readonly RouteCall[] } | { readonly results: readonly Planned[] };

/** Each one holds a CIB and a status report. */
const sessionsMax = 64;

const random = (bytes: number): string => randomBytes(bytes).toString('hex');

export class PlanningSessions {
  readonly #agents: AgentCatalog;
  readonly #sessions = new Map<string, JointPlanning>();

  constructor(agents: AgentCatalog) {
    this.#agents = agents;
  }

  /** Only the first step reads `cib`. */
  advance(step: PlanningStep, cib: Cib | undefined): QuestionOutcome<PlanningProgress> {
    const { session } = step;
    if ('commands' in step && cib !== undefined) {
      if (this.#sessions.size >= sessionsMax) {
        const message = `${sessionsMax} service commands are being planned on this node; try again in a moment`;
        return { ok: false, code: 'tooMany', message, details: { retryMs: 1000 } };
      }
      const environment = { ...step.view, cib, random, ...(step.mayRunAgents && { agents: this.#agents }) };
      this.#sessions.set(session, planCommands(step.commands, environment));
    }
    const planning = this.#sessions.get(session);
    if (planning === undefined)
      return {
        ok: false,
        code: 'failed',
        message: "the daemon's query process has restarted, so nothing was changed; try again",
      };
    // A bug in the planner ends its session too.
    this.#sessions.delete(session);
    const next = planning.next(
      ('replies' in step ? step.replies : []).map((one) =>
        'value' in one ? one : { error: new SystoleError(one.code, one.message, { details: one.details }) },
      ),
    );
    if (next.done === true) return ok({ results: next.value });
    this.#sessions.set(session, planning);
    return ok({ calls: next.value });
  }
}
