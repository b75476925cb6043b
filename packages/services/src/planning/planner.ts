/**
 * What the planner knows, and how it asks for more. It reads the cluster once. Everything else is a request to a route of the API, which
 * it yields, and which the daemon answers with the permissions of the command's author.
 */
import type { JsonRouteId, ParametersOf, RequestOf, ResponseOf, StatusReport } from '@systole/api';
import type { Cib, ServiceParts } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { AgentCatalog } from '@systole/diagnostics/questions/agent-forms';
import { SystoleError } from '@systole/kernel';
import type { ClusterSettings } from '@systole/procedures/host';
import type { LoadedService } from '../definition/stored.ts';

export interface ClusterView {
  /** It says whether the cluster has quorum. */
  readonly cib: Cib;
  readonly status: StatusReport;
  readonly settings: ClusterSettings;
  readonly present: Present;
  /** Only for feature set 16: whether every member has this release, and so derives the same steps from a plan. */
  readonly isUpgraded: boolean;
}

export interface Environment extends ClusterView {
  /** For admission control. */
  readonly agents?: AgentCatalog;
  /** Returns twice as many hexadecimal digits. */
  readonly random: (bytes: number) => string;
}

export interface Planner extends Environment {
  readonly commandLine: string;
  readonly directory: string;
  readonly isDryRun: boolean;
  readonly isForced: boolean;
  readonly mayAsk: boolean;
  /** An inspection may start a stopped server for a moment. */
  readonly mayStartServers: boolean;
  /** Adds a line that begins with `warning:` or `note:`. The author also gets it with a refusal. */
  readonly remark: (text: string) => void;
  readonly progress: (text: string) => void;
}

export interface ExistingService {
  readonly service: ServiceParts;
  readonly loaded: LoadedService;
}

export interface RouteCall {
  readonly name: 'request';
  readonly args: readonly [route: JsonRouteId, input: object];
}

export type Planning<Result = void> = Generator<RouteCall, Result, unknown>;

/** @throws SystoleError if the daemon refuses the request. */
export function* ask<Id extends JsonRouteId>(
  route: Id,
  input: RequestOf<Id> & ParametersOf<Id> & object,
): Planning<ResponseOf<Id>> {
  return (yield { name: 'request', args: [route, input] }) as ResponseOf<Id>;
}

/** For advice, whose absence must not make a command fail. */
export function* ifAnswered<Call, Result>(
  steps: Generator<Call, Result, unknown>,
): Generator<Call, Result | undefined, unknown> {
  try {
    return yield* steps;
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

/** A mistake in the options that only the cluster's state reveals. The shell gives it the exit status of a wrong command line. */
export const usageError = (message: string): SystoleError =>
  new SystoleError('invalid', message, { details: { isUsage: true } });

/** @throws SystoleError `noQuorum` */
export function needQuorum({ cib }: Planner, what: string): void {
  if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', `${what} requires quorum`);
}
