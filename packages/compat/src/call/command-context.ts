/** The interface between Pacemaker's tools and the node: what a command can read and request, and what it returns. */
import type { Override, StatusReport } from '@systole/api';
import type { AttributeSet, Cib, Copies, CopiesRequest, Pair, XmlOutput } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { ErrorCode, Result } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';
import type { NodeRequest } from '@systole/node';
import type { Membership } from '@systole/status/membership';
import type { LocalAgents } from './local-agents.ts';
import type { PlanningJob } from './planning.ts';

export interface CommandContext {
  /** The name of the local node. */
  readonly self: string;
  /** On a guest node or bundle replica: the member that hosts it. */
  readonly host?: string;
  /** A getter: each read returns the latest CIB. */
  readonly cib: Cib;
  /** The caller is a resource agent. */
  readonly isAgent?: boolean;
  readonly isQuorate: boolean;
  /** The name of the running cluster's DC, if one is elected. */
  readonly dc?: string | undefined;
  /** Set for callers who may not pass their own CIB to the daemon, because processing it has no bounded cost. */
  readonly refusesFiles?: boolean;
  /** Reads a file of the caller; `-` is standard input. Absent in the daemon, which asks the helper script for the content. */
  readonly readFile?: (path: string) => Result<string, string>;
  /** Present if `cib` is a file (`CIB_file`): replaces its content. */
  readonly saveFile?: (cib: Cib, override?: Override) => CommandOutput;
  /** The value of `CIB_user`, for commands on a file. */
  readonly aclUser?: string | undefined;
  readonly agents?: LocalAgents;
  /** The time zone for dates in rules and in output. */
  readonly timeZone: string;
  /** False while the node is starting and `cib` is still the copy from its disk. */
  readonly isCurrent: boolean;
  /** A node's dampened attribute updates that are not in the CIB yet; null is a deletion. Absent for a CIB file. */
  readonly pendingAttributes?: (node: string) => ReadonlyMap<string, string | null>;
  /** Derived from the CIB by the policy engine, which takes a few milliseconds. */
  readonly status: () => StatusReport;
  readonly clusterState: () => ClusterState;
  /** The current time, in milliseconds since the Unix epoch. */
  readonly wall: number;
  /** For Corosync's tools. Absent for a CIB file. */
  readonly membership?: () => Membership;
  /** The last configuration change. Returns undefined if none is recorded, or if the caller may not read it. */
  readonly lastChange?: () => LastChange | undefined;
  /** The unmasked CIB, for simulations on behalf of a remote node. It must not be shown to the caller. */
  readonly planningCib?: () => Cib;
  /** Runs the policy engine, which the daemon does in another process. */
  readonly plan: <Job extends PlanningJob>(job: Job) => Promise<QuestionOutcome<PlanningResult<Job>>>;
  readonly request: (request: NodeRequest) => Promise<Answer>;
  /** The route for the records of current copies. Absent for a file, and for a caller with limited permissions. */
  readonly copies?: (
    request: CopiesRequest,
  ) => Promise<{ readonly ok: true; readonly value: Copies } | Extract<Answer, { ok: false }>>;
  /** Resolves to true when the cluster is idle, or to false after the timeout. */
  readonly untilIdle: (timeoutMs: number, resource?: string) => Promise<boolean>;
}

export interface SimulationResult {
  readonly output: CommandOutput;
  /** The CIB that `--in-place` stores. */
  readonly result?: Cib;
}

export type PlanningResult<Job extends PlanningJob> = {
  simulate: SimulationResult;
  /** By resource. */
  reasons: ReadonlyMap<string, readonly string[]>;
}[Job['type']];

export interface LastChange {
  /** Seconds since the Unix epoch. */
  readonly at: number;
  readonly user: string;
  readonly command?: string;
}

/** One invocation of a tool. */
export interface AgentCall {
  readonly program: string;
  /** `OCF_RESOURCE_INSTANCE` of the caller; empty outside an agent. */
  readonly instance: string;
  readonly argv: readonly string[];
  /** The contents of the files that the helper script has sent, by path. */
  readonly files?: ReadonlyMap<string, string>;
}

export interface CommandOutput {
  readonly code: number;
  /** The lines of standard output, without line terminators. */
  readonly out: readonly string[];
  readonly errors: readonly string[];
  /** What `--output-as=xml` prints instead of `out`, inside `<pacemaker-result>`. */
  readonly xml?: readonly XmlOutput[];
  /** `out` is already complete in the requested format. */
  readonly isDocument?: true;
  /** The file that receives `out` (`--output-to`). */
  readonly destination?: string;
  /** Asks the helper script to repeat the call with the content of this file. */
  readonly wantedFile?: string;
  /** The new content of the file that `CIB_file` names. */
  readonly files?: { readonly cib?: string };
  /** The content of files that the helper script writes for its caller, by path. */
  readonly writes?: ReadonlyMap<string, string>;
}

/** The exit statuses of Pacemaker's tools, which agents and scripts check. */
export const exitCodes = {
  ok: 0,
  error: 1,
  invalidArgument: 2,
  unsupported: 3,
  denied: 4,
  notInstalled: 5,
  usage: 64,
  unreadable: 65,
  noInput: 66,
  invalidConfiguration: 78,
  disconnected: 102,
  old: 103,
  noSuch: 105,
  unsafe: 107,
  exists: 108,
  multiple: 109,
  quorum: 110,
  timeout: 124,
} as const;

/** Placeholder for the user in a request. The route that forwards the request replaces it with the caller's name. */
export const unnamedCaller = 'unknown';

export const success = (...out: readonly string[]): CommandOutput => ({ code: exitCodes.ok, out, errors: [] });
export const failure = (code: number, ...errors: readonly string[]): CommandOutput => ({ code, out: [], errors });

export const needsCluster = failure(
  exitCodes.unsupported,
  'this command works on the cluster, not on a file: unset CIB_file',
);

/** Refuses to guess which of several pairs is meant. `idOption` is the option that selects one. */
export const multipleMatches = (
  name: string,
  matches: readonly { readonly set: AttributeSet; readonly pair: Pair }[],
  idOption: string,
): CommandOutput =>
  failure(
    exitCodes.multiple,
    `${name} is set more than once; select one with ${idOption} or --set-name:`,
    ...matches.map(({ set, pair }) => `  value=${pair.value ?? ''} (id=${pair.id ?? ''}, set=${set.id ?? ''})`),
  );

/** As in Pacemaker, an existing pair is changed where it is, even if that does not always apply. */
export const ruleWarnings = (name: string, matches: readonly { readonly set: AttributeSet }[]): readonly string[] =>
  matches
    .filter(({ set }) => set.rule !== undefined)
    .map(({ set }) => `warning: ${name} is in the set ${set.id ?? ''}, which applies only while its rule is satisfied`);

/** The Pacemaker release whose tools these imitate. */
export const likeVersion = '2.1.5';

/** Converts the node's response to an exit status and an error message. */
export function outputOf(answer: Answer, ...out: readonly string[]): CommandOutput {
  if (answer.ok) return success(...out);
  // Refused by admission control; Pacemaker uses this code for an update that fails validation.
  if (answer.code === 'invalid' && answer.details?.['findings'] !== undefined)
    return failure(exitCodes.invalidConfiguration, answer.message);
  return failure(exitCodeOfError[answer.code] ?? exitCodes.error, answer.message);
}

const exitCodeOfError: Readonly<Partial<Record<ErrorCode, number>>> = {
  permission: exitCodes.denied,
  notFound: exitCodes.noSuch,
  noQuorum: exitCodes.quorum,
  timedOut: exitCodes.timeout,
  invalid: exitCodes.usage,
};
