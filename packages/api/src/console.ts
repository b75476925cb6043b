/**
 * The web console's API under `/v1/console/`, identical in the browser and on `console.sock`. This file imports only
 * types, so that it can be bundled into the page.
 */
import type { ProcedureOutcome } from '@systole/cib';
import type { Diagnostic } from '@systole/kernel';
import type { Incident } from './incident.ts';
import type { InstanceAnswer, NodeAnswer } from './explanation.ts';
import type { Availability } from './availability.ts';
import type { ConfigurationRow, Failover, NodeOutages, TimelineRow } from './history.ts';
import type { PlanStep } from './plan-step.ts';
import type { ServiceRow } from './service-rows.ts';
import type { EventRow, NodeRow, ResourceRow, StatusReport } from './status.ts';
import type { Draft, StatusFinding } from './status-finding.ts';
import type { DefinedService, ServiceDefinition } from './service-definition.ts';
import type { Release } from './service-versions.ts';

export type { PlanStep };

export const consoleRoutes = {
  /** The same as `/v1/resilience`. */
  resilience: '/v1/console/resilience',
  /** Identifies the node and the signed-in user. */
  hello: '/v1/console/hello',
  signIn: '/v1/console/sign-in',
  signOut: '/v1/console/sign-out',
  handover: '/v1/console/handover',
  /** A stream of the full status, followed by incremental updates. */
  now: '/v1/console/now',
  /** Explains the resource or node `?about=`. `&node=` restricts the explanation to one node. */
  why: '/v1/console/why',
  plan: '/v1/console/plan',
  do: '/v1/console/do',
  /** The `ActionOutcome` of an `OutcomeRequest`. If a few seconds pass without one, its `ActionProgress`. */
  outcome: '/v1/console/outcome',
  /** Parameters: `?before=` (milliseconds since the Unix epoch), `&about=`, `&level=`, `&limit=`, `&protocol=hide`. */
  timeline: '/v1/console/timeline',
  /** Parameter: `?since=` (milliseconds since the Unix epoch). */
  failovers: '/v1/console/failovers',
  /** Parameters: `?since=` and `&until=` (milliseconds since the Unix epoch). */
  availability: '/v1/console/availability',
  /** The same as `/v1/resources/logs`. */
  resourceLogs: '/v1/console/resource-logs',
  changes: '/v1/console/changes',
  /** The diff of the configuration change `?epoch=` or, with `&first=`, of all changes from that one up to it. */
  difference: '/v1/console/difference',
  /** The current configuration, or an earlier one with `?epoch=`. */
  configuration: '/v1/console/configuration',
  /** Details of the node `?name=`, by default the queried node. */
  node: '/v1/console/node',
  /** Lists agent names. With `?name=`, returns the parameter form of one agent. */
  agents: '/v1/console/agents',
  /** The options of a service. `?name=` adds the definition of one. */
  service: '/v1/console/service',
  dependencies: '/v1/console/dependencies',
  loadBalancers: '/v1/console/load-balancers',
} as const;

// --- services ---

/** A row of the table of options, as far as the form uses it. */
export interface OptionField {
  readonly key: string;
  /** Its name in the shell, without hyphens. */
  readonly flag?: string;
  readonly kind: string;
  readonly label: string;
  readonly section?: FormSection;
  readonly help: string;
  readonly example?: string;
  readonly isList?: true;
  readonly choices?: readonly string[];
  /** It applies only with one of these options. */
  readonly requires?: readonly string[];
  readonly contradicts?: readonly string[];
  /** The database servers to which it may apply. */
  readonly databases?: readonly string[];
}

export const formSections = [
  'Program',
  'Database',
  'Schedule',
  'Clients',
  'Data',
  'Backups',
  'Dependencies',
  'Advanced',
] as const;

export type FormSection = (typeof formSections)[number];

export interface ServiceForm {
  readonly options: readonly OptionField[];
  readonly service?: DefinedService;
  /** Of the configuration that has this definition. */
  readonly epoch: number;
}

// --- identity and sessions ---

export interface Hello {
  readonly signIn: readonly ('link' | 'password')[];
  /** Absent without a valid session. */
  readonly known?: KnownHello;
}

export interface KnownHello {
  readonly cluster: string;
  /** The node that serves the request. */
  readonly node: string;
  readonly release: string;
  readonly user: string;
  /** The node's `console.may`, or `look` if the user's roles have no write permission. */
  readonly may: ConsoleCeiling;
  /** Whether the session allows changes and the user has authenticated recently enough. */
  readonly mayDo: boolean;
  /** The session comes from a read-only link. */
  readonly isReadOnly?: true;
  /** The user's roles lack `write cib`, which fencing, configuration changes and the `service` commands require. */
  readonly isRestricted?: true;
  /** When `mayDo` expires, in milliseconds since the Unix epoch. */
  readonly doUntil?: number;
  readonly nodes: readonly NodeConsole[];
  /** The interval of `alive` messages in the status stream. */
  readonly heartbeatMs: number;
}

export interface NodeConsole {
  readonly name: string;
  /** Absent if the node's console is disabled. */
  readonly url?: string;
  readonly isMember: boolean;
}

/**
 * The upper limit on what any user may do from the console, regardless of roles. `look` is read-only. `operate` allows
 * actions, and edits that start, stop, move or unmanage existing resources. `configure` allows everything that the
 * user's roles allow.
 */
export type ConsoleCeiling = 'look' | 'operate' | 'configure';

export type SignInRequest =
  | { readonly code: string }
  | { readonly user: string; readonly password: string }
  | { readonly pass: string };

export interface SignedIn {
  readonly user: string;
  /** Anti-CSRF token. Must be sent with every request in the `x-systole-page` header, in addition to the cookie. */
  readonly page: string;
  /** Expiry time of the session, in milliseconds since the Unix epoch. */
  readonly until: number;
  readonly doUntil?: number;
}

export interface SignOutRequest {
  /** Whether to revoke all of the user's sessions. */
  readonly everywhere?: boolean;
}

export interface Handover {
  readonly pass: string;
  /** Expiry time, in milliseconds since the Unix epoch. */
  readonly until: number;
}

// --- status stream ---

/** The status as sent to the console, where services and findings are always present. */
export interface ConsoleStatus extends StatusReport {
  readonly services: readonly ServiceRow[];
  readonly troubles: readonly StatusFinding[];
  readonly incidents: readonly Incident[];
  /** How the last procedure of each service and node has ended. */
  readonly outcomes?: readonly ProcedureOutcome[];
}

/** Server-sent events: each key is an `event` name, and its type is that of the event's `data`. */
export interface StreamMessages {
  /** The full status. Sent first, and whenever nodes, resources or services are added or removed. */
  readonly status: ConsoleStatus;
  readonly rows: StatusRows;
  readonly event: EventRow;
  /** The heartbeat. `at` is in milliseconds since 1970; `nodes` is sent every five seconds. */
  readonly alive: { readonly at: number; readonly nodes?: readonly NodeConsole[] };
}

/** The changes since the previous status. Apply them with `applyRows`. */
export interface StatusRows {
  /** Changed fields other than `nodes`, `resources` and `services`. Null means that the field was removed. */
  readonly head?: Readonly<Record<string, unknown>>;
  /** Changed rows, with their indexes. */
  readonly nodes?: readonly (readonly [place: number, row: NodeRow])[];
  readonly resources?: readonly (readonly [place: number, row: ResourceRow])[];
  readonly services?: readonly (readonly [place: number, row: ServiceRow])[];
}

/** Applies an update. Unchanged rows keep their identity, so that only changed rows are re-rendered. */
export function applyRows(status: ConsoleStatus, { head = {}, nodes, resources, services }: StatusRows): ConsoleStatus {
  const fields = Object.entries({ ...status, ...head }).filter(([, value]) => value !== null);
  const next = Object.fromEntries(fields) as unknown as ConsoleStatus;
  return {
    ...next,
    nodes: replaced(status.nodes, nodes),
    resources: replaced(status.resources, resources),
    services: replaced(status.services, services),
  };
}

const replaced = <Row>(
  rows: readonly Row[],
  changed: readonly (readonly [place: number, row: Row])[] = [],
): readonly Row[] => {
  if (changed.length === 0) return rows;
  const byPlace = new Map(changed);
  return rows.map((row, place) => byPlace.get(place) ?? row);
};

// --- plans and actions ---

/** An action that runs a `service` command of the shell. `isForced` is its `--force`. */
export type ServiceDraft = ServiceAction & { readonly isForced?: true };

type ServiceAction =
  /** Without `release`, it restarts the service with the installed one. */
  | { readonly act: 'deploy'; readonly service: string; readonly release?: Release }
  /** Adds a service or, with `base`, merges what the user has changed in its definition of that epoch into the current one. */
  | {
      readonly act: 'define';
      readonly service: string;
      readonly definition: ServiceDefinition;
      readonly base?: number;
      /** The user's values win a conflict. */
      readonly overwrites?: true;
    }
  /** Takes a full backup or, with `isTest`, tests a restore. */
  | { readonly act: 'backup'; readonly service: string; readonly isTest?: true }
  /** Replaces the service's data. `at` is in milliseconds since the Unix epoch; the default is the latest state. */
  | { readonly act: 'restore'; readonly service: string; readonly at?: number }
  | { readonly act: 'remove' | 'publish' | 'run'; readonly service: string };

export type ConsoleDraft = Draft | ServiceDraft;

export interface Plan {
  /** Digest of the draft, its diff and its impact. The `do` request must repeat it. */
  readonly shown: string;
  /** The CIB version on which the plan is based. */
  readonly base: string;
  /** The configuration diff, as statements prefixed with `+` and `-`. Empty if nothing changes. */
  readonly difference: string;
  /** One sentence that describes the action's direct effect. */
  readonly effect?: string;
  /** The equivalent shell command. */
  readonly command: string;
  /** The confirmation required. `name` is for destructive actions: the user must type the name of the target. */
  readonly asks: 'yes' | 'name';
  /** The name that the user must type to confirm. */
  readonly name?: string;
  /** Configuration problems that the draft would introduce. */
  readonly findings: readonly Finding[];
  readonly steps: readonly PlanStep[];
  /** What may follow the steps, but cannot be predicted. */
  readonly caveats?: readonly string[];
  /** For a `service` command: what it prints with `--dry-run`. */
  readonly dryRun?: string;
  /** The service's entry in a stack file, with secrets masked. */
  readonly stackEntry?: string;
  /** Why the draft cannot be applied now or by this user. Absent if it can. */
  readonly refusal?: string;
  /** The draft begins a restart, move or relocation, whose temporary changes the cluster removes by itself. */
  readonly isTemporary?: true;
  /** A draft that reverts this one, if undoing the configuration change would not. */
  readonly back?: Draft;
}

/** A known configuration mistake. */
export interface Finding extends Diagnostic<'error' | 'warning'> {
  /** The rule that is broken, such as `parameter.missing`. */
  readonly code?: string;
  /** What distinguishes it from other findings with the same code and id. */
  readonly fields?: readonly (string | number)[];
  /** The id of the affected object, if any. */
  readonly id?: string;
  /** The offending resource parameter. */
  readonly parameter?: string;
  /** The node that is fenced as a result of the change. */
  readonly fences?: string;
  readonly advice: string;
}

export interface DoRequest {
  readonly draft: ConsoleDraft;
  /** The digest of the plan that the user confirmed. Single-use. */
  readonly shown: string;
  /**
   * Marks a retry after a lost response. If the first request was executed, its result is returned and nothing is
   * repeated.
   */
  readonly again?: true;
  /** The time from the arrival of the plan to its confirmation. With it, the node refuses a request that arrives late. */
  readonly reviewedMs?: number;
}

/** Whether the cluster has done what a request asked for. */
export interface RequestOutcome {
  readonly isFulfilled: boolean;
  /** What went wrong. Absent if the request was fulfilled. */
  readonly text?: string;
  /** The conditions that are not met. */
  readonly unmet: readonly string[];
  /** The change stopped a service that it did not ask to stop, and was reverted. */
  readonly isRolledBack?: true;
  /** It was executed, but a program did not stop in time and had to be killed. */
  readonly isOnlyKilled?: true;
  /** The CIB version at which the daemon decided this. */
  readonly version?: string;
  readonly warnings: readonly string[];
}

/** Any node can answer it. One that has not applied the action itself needs `draft` or `runId`, unless it was an edit. */
export interface OutcomeRequest extends Pick<Done, 'runId'> {
  readonly shown: string;
  readonly draft?: ConsoleDraft;
}

export interface ActionOutcome extends RequestOutcome {
  /** No node knows whether the action has taken effect. */
  readonly isUnknown?: true;
  /** What a `service` command has printed on success. */
  readonly answer?: string;
  /** The problems that have appeared since the action was applied. */
  readonly findings?: readonly StatusFinding[];
}

/** How far an action is that has no outcome yet. */
export interface ActionProgress {
  /** Identifies the procedure that has begun. Its progress is in the status. */
  readonly runId?: string;
  /** A sentence about what the action is waiting for: another procedure, or a standby that is catching up. */
  readonly waitsFor?: string;
}

export interface Done extends ActionProgress {
  /**
   * The CIB version that includes the change. The change is complete once the cluster is idle at this version or later.
   */
  readonly version?: string;
  /** The previous configuration epoch, if the configuration changed. The next one is that of the change. */
  readonly before?: number;
  /** The fence device's reply, for a device test. */
  readonly reason?: string;
}

// --- queries ---

export interface Why {
  /** The time for which the decision was computed, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** Empty when a node is explained. */
  readonly answers: readonly InstanceAnswer[];
  readonly node?: NodeAnswer;
}

export interface Timeline {
  /** Oldest first. */
  readonly rows: readonly TimelineRow[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
  readonly hasEarlier: boolean;
  /** Failovers that overlap these rows, newest first. */
  readonly failovers: readonly Failover[];
}

export interface Failovers {
  /** Newest first. */
  readonly failovers: readonly Failover[];
}

export interface Availabilities {
  /** One row for each service. */
  readonly resources: readonly Availability[];
  /** For the whole history, whatever period was requested. */
  readonly nodes?: readonly NodeOutages[];
  /** When it was measured, in milliseconds since 1970. */
  readonly at?: number;
}

export interface Changes {
  /** Oldest first. */
  readonly changes: readonly CommandRow[];
}

/** A command in the history. Its version and time are those of its last commit. */
export interface CommandRow extends ConfigurationRow {
  /** Those of its commits. */
  readonly epochs: readonly number[];
  /** The configuration before the command. */
  readonly undoEpoch: number;
  /** Present if the command cannot be undone. It says how to go back. */
  readonly whyNoUndo?: string;
}

export interface Difference {
  /** Statements prefixed with `+` and `-`. Secrets are masked as `******`. */
  readonly difference: string;
}

export interface ConfigurationText {
  /** The CIB version, for example `0.41.2`. */
  readonly version: string;
  /** Secrets are masked as `******`. */
  readonly items: readonly ConfigurationItem[];
}

export interface ConfigurationItem {
  readonly id: string;
  readonly kind: string;
  readonly text: string;
  /** Present for primitives that can be edited in a form. */
  readonly values?: PrimitiveValues;
}

export interface PrimitiveValues {
  readonly agent: string;
  readonly parameters: readonly (readonly [name: string, value: string])[];
  /** `timeout` is empty if it is not set. */
  readonly operations: readonly { readonly name: string; readonly interval: string; readonly timeout: string }[];
}

export interface AgentNames {
  readonly names: readonly string[];
}

/** A form for an agent, built from its metadata. */
export interface AgentForm {
  readonly summary: string;
  readonly parameters: readonly ParameterField[];
  /** The operations that the agent recommends. */
  readonly operations: PrimitiveValues['operations'];
}

export interface ParameterField {
  readonly name: string;
  readonly description: string;
  /** The allowed values. Empty if any text is allowed. */
  readonly options: readonly string[];
  readonly default: string;
  readonly isRequired: boolean;
  readonly isSecret: boolean;
}

export interface NodeFacts {
  /** The IP addresses that the cluster uses for the node. */
  readonly addresses?: readonly string[];
  /** The version of its daemon. Absent, like `bootedAt`, if the node does not respond. */
  readonly version?: string;
  /** When the machine booted, in milliseconds since the Unix epoch. */
  readonly bootedAt?: number;
  /** Link states as seen by the queried node. */
  readonly links: readonly LinkFacts[];
  /** Properties that differ between nodes, such as kernel, release and agents. */
  readonly unlike: readonly { readonly name: string; readonly here: string; readonly others: string }[];
}

export interface LinkFacts {
  readonly peer: string;
  readonly link: number;
  readonly isUp: boolean;
  readonly rttMs?: number;
  /** Fraction of recent heartbeats that were lost, from 0 to 1. */
  readonly loss: number;
}

/**
 * Converts a month such as `2026-11` to a range in the local time zone, in milliseconds since the Unix epoch. Returns
 * undefined for invalid input.
 */
export function monthOf(text: string): { readonly since: number; readonly until: number } | undefined {
  const [, year, month] = /^(2\d{3})-(0[1-9]|1[0-2])$/.exec(text)?.map(Number) ?? [];
  if (year === undefined || month === undefined) return undefined;
  return { since: new Date(year, month - 1).getTime(), until: new Date(year, month).getTime() };
}
