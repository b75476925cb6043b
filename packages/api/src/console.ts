/**
 * What a page asks of a daemon, under `/v1/console/`: the same for the browser and for `console.sock`. Imports types only,
 * so that a page can take this file as it is.
 */
import type { InstanceAnswer, NodeAnswer } from './explanation.ts';
import type { Availability, ConfigurationRow, Failover, TimelineRow } from './history.ts';
import type { EventRow, NodeRow, ResourceRow, StatusReport } from './status.ts';
import type { Draft, Trouble } from './trouble.ts';

export const consoleRoutes = {
  /** Who answers, and who asks. */
  hello: '/v1/console/hello',
  signIn: '/v1/console/sign-in',
  signOut: '/v1/console/sign-out',
  handover: '/v1/console/handover',
  /** The status, then what changes of it: a stream. */
  now: '/v1/console/now',
  /** `?about=` a resource or node; `&node=` only there. */
  why: '/v1/console/why',
  plan: '/v1/console/plan',
  do: '/v1/console/do',
  /** `?before=` milliseconds since 1970, `&about=`, `&level=`, `&limit=`. */
  timeline: '/v1/console/timeline',
  /** `?since=` milliseconds since 1970. */
  failovers: '/v1/console/failovers',
  /** `?since=`, `&until=` milliseconds since 1970. */
  availability: '/v1/console/availability',
  changes: '/v1/console/changes',
  /** `?epoch=`: what that change made different. */
  difference: '/v1/console/difference',
  /** `?epoch=` of an earlier one. */
  configuration: '/v1/console/configuration',
  /** `?name=`; absent: the node that answers. */
  node: '/v1/console/node',
  /** Their names; with `?name=` the form for one. */
  agents: '/v1/console/agents',
} as const;

// --- who answers, who asks ---------------------------------------------------------------------------------------

export interface Hello {
  readonly signIn: readonly ('link' | 'password')[];
  /** Absent without a pass. */
  readonly known?: KnownHello;
}

export interface KnownHello {
  readonly cluster: string;
  /** The node that answers. */
  readonly node: string;
  readonly release: string;
  readonly user: string;
  readonly may: ConsoleCeiling;
  /** It allows actions, and its proof is not too old. */
  readonly mayDo: boolean;
  /** Until when it does; milliseconds since 1970. */
  readonly doUntil?: number;
  readonly nodes: readonly NodeConsole[];
}

export interface NodeConsole {
  readonly name: string;
  /** Absent: its console is off. */
  readonly url?: string;
  readonly isMember: boolean;
}

/**
 * What anybody may do from a page, whatever his roles allow. `operate`: actions, and edits that start, stop, move or leave
 * alone what is configured; `configure`: all that roles allow.
 */
export type ConsoleCeiling = 'look' | 'operate' | 'configure';

export type SignInRequest =
  | { readonly code: string }
  | { readonly user: string; readonly password: string }
  | { readonly pass: string };

export interface SignedIn {
  readonly user: string;
  /** Goes with each request, beside the cookie: `x-systole-page`. */
  readonly page: string;
  /** Milliseconds since 1970. */
  readonly until: number;
  readonly doUntil?: number;
}

export interface SignOutRequest {
  /** All passes of the user. */
  readonly everywhere?: boolean;
}

export interface Handover {
  readonly pass: string;
  /** Milliseconds since 1970. */
  readonly until: number;
}

// --- the stream --------------------------------------------------------------------------------------------------

/** As the page shows it: always with its troubles. */
export interface ConsoleStatus extends StatusReport {
  readonly troubles: readonly Trouble[];
}

/** Each is the `data` of a server-sent event whose `event` is the name of the field. */
export interface StreamMessages {
  /** The whole: at first, and whenever nodes or resources come or go. */
  readonly status: ConsoleStatus;
  readonly rows: StatusRows;
  readonly event: EventRow;
  /** Every five seconds; milliseconds since 1970. */
  readonly alive: { readonly at: number; readonly nodes?: readonly NodeConsole[] };
}

/** What is different from the status before; `applyRows` puts it in. */
export interface StatusRows {
  /** Other fields than nodes and resources; null: the field is gone. */
  readonly head?: Readonly<Record<string, unknown>>;
  /** By their places in the list. */
  readonly nodes?: readonly (readonly [place: number, row: NodeRow])[];
  readonly resources?: readonly (readonly [place: number, row: ResourceRow])[];
}

/** Rows that have not changed stay the same objects, so that only the others need be drawn again. */
export function applyRows(status: ConsoleStatus, { head = {}, nodes, resources }: StatusRows): ConsoleStatus {
  const fields = Object.entries({ ...status, ...head }).filter(([, value]) => value !== null);
  const next = Object.fromEntries(fields) as unknown as ConsoleStatus;
  return {
    ...next,
    nodes: replaced(status.nodes, nodes),
    resources: replaced(status.resources, resources),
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

// --- plans and actions ---------------------------------------------------------------------------------------------

export interface Plan {
  /** Digest of the draft, its difference and what it disturbs: `do` wants it back. */
  readonly shown: string;
  /** Version of the CIB that it was planned from. */
  readonly base: string;
  /** Of the configuration, as statements with `+` and `-`; empty: it stays as it is. */
  readonly difference: string;
  /** What an action does by itself, in a sentence. */
  readonly effect?: string;
  /** The same in a shell. */
  readonly command: string;
  /** `name`: it harms, so the name of what it harms is to be typed. */
  readonly asks: 'yes' | 'name';
  /** What has to be typed. */
  readonly name?: string;
  /** Traps that the draft would add to the configuration. */
  readonly findings: readonly Finding[];
  readonly steps: readonly PlanStep[];
  /** Why it cannot be done now or by this user; absent: it can. */
  readonly refusal?: string;
  /**
   * What ends it, for a page that is open then: as soon as what it stops is down, or when the cluster is idle. Without a page it
   * ends by itself, or stays until somebody takes it back.
   */
  readonly finish?: { readonly draft: Draft; readonly when: 'stopped' | 'idle' };
  /** What leads back where an undo of the configuration does not. */
  readonly back?: Draft;
}

export interface PlanStep {
  readonly text: string;
  /** Why the resource ends up there and not elsewhere, in the policy engine's sentences. */
  readonly why?: readonly string[];
  /** Users of a service notice it. */
  readonly disturbs: boolean;
  /** Would happen without the draft, too. */
  readonly isAnyway: boolean;
  /** About so long a service is away: what its last stop and start took. */
  readonly outageMs?: number;
  /** What it is about, and where that leaves and arrives: so the status says how far it is. */
  readonly resource?: string;
  readonly from?: string;
  readonly to?: string;
}

/** A known trap in a configuration. */
export interface Finding {
  readonly level: 'error' | 'warning';
  /** What it is about: an id, or nothing. */
  readonly id?: string;
  /** The parameter of that resource that is at fault. */
  readonly parameter?: string;
  readonly text: string;
  readonly advice: string;
}

export interface DoRequest {
  readonly draft: Draft;
  /** Of the plan that was shown. Counts once. */
  readonly shown: string;
  /** No answer came before: what was done then is answered, and not done again. */
  readonly again?: true;
}

export interface Done {
  /** Of the CIB with it: when the cluster is idle at this version or a later one, it is over. */
  readonly version?: string;
  /** Of the configuration before it, where it was changed: an `undo` of that takes it back. */
  readonly before?: number;
  /** What a device answered that was tested. */
  readonly reason?: string;
}

// --- questions ---------------------------------------------------------------------------------------------------

export interface Why {
  /** The instant it was decided for; milliseconds since 1970. */
  readonly at: number;
  /** Empty for a node. */
  readonly answers: readonly InstanceAnswer[];
  readonly node?: NodeAnswer;
}

export interface Timeline {
  /** Oldest first. */
  readonly rows: readonly TimelineRow[];
  /** Members that did not answer in time. */
  readonly missing: readonly string[];
  readonly hasEarlier: boolean;
  /** To which some of the rows belong; newest first. */
  readonly failovers: readonly Failover[];
}

export interface Failovers {
  /** Newest first. */
  readonly failovers: readonly Failover[];
}

export interface Availabilities {
  readonly resources: readonly Availability[];
}

export interface Changes {
  /** Oldest first. */
  readonly changes: readonly ConfigurationRow[];
}

export interface Difference {
  /** Statements with `+` and `-`; secrets are `******`. */
  readonly difference: string;
}

export interface ConfigurationText {
  /** `0.41.2`. */
  readonly version: string;
  /** Secrets are `******`. */
  readonly items: readonly ConfigurationItem[];
}

export interface ConfigurationItem {
  readonly id: string;
  readonly kind: string;
  readonly text: string;
  /** Of a primitive that a form can show. */
  readonly values?: PrimitiveValues;
}

export interface PrimitiveValues {
  readonly agent: string;
  readonly parameters: readonly (readonly [name: string, value: string])[];
  /** A timeout that is not set is empty. */
  readonly operations: readonly { readonly name: string; readonly interval: string; readonly timeout: string }[];
}

export interface AgentNames {
  readonly names: readonly string[];
}

/** In the agent's own words. */
export interface AgentForm {
  readonly summary: string;
  readonly parameters: readonly ParameterField[];
  /** What it advises. */
  readonly operations: PrimitiveValues['operations'];
}

export interface ParameterField {
  readonly name: string;
  readonly description: string;
  /** Empty: any text. */
  readonly options: readonly string[];
  readonly default: string;
  readonly isRequired: boolean;
  readonly isSecret: boolean;
}

export interface NodeFacts {
  /** As the answering node sees them. */
  readonly links: readonly LinkFacts[];
  /** What is not the same on all nodes: kernels, releases, agents. */
  readonly unlike: readonly { readonly name: string; readonly here: string; readonly others: string }[];
}

export interface LinkFacts {
  readonly peer: string;
  readonly link: number;
  readonly isUp: boolean;
  readonly rttMs?: number;
  /** Share of heartbeats that were lost lately: 0 to 1. */
  readonly loss: number;
}

/** `2026-11` in the time zone of who asks, as milliseconds since 1970; undefined: that is no month. */
export function monthOf(text: string): { readonly since: number; readonly until: number } | undefined {
  const [, year, month] = /^(2\d{3})-(0[1-9]|1[0-2])$/.exec(text)?.map(Number) ?? [];
  if (year === undefined || month === undefined) return undefined;
  return { since: new Date(year, month - 1).getTime(), until: new Date(year, month).getTime() };
}
