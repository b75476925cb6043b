/** How the effect of an option on a running cluster is shown, and the scenarios that several options share. */
import { type Call, type Conduct, ScriptedCluster } from '../../support/scripted-cluster.ts';

/** `setting` is `NAME=VALUE`, or empty for the control. Returns what was observed, or a promise of it. */
export type Scenario = (setting: string) => unknown;

/** The scenario is run with and without the option, and what is observed differs. */
export interface Effect {
  readonly value: string;
  readonly scenario: Scenario;
  readonly without: unknown;
  readonly with: unknown;
}

export type Effects = Readonly<Record<string, Effect>>;

export const effect = (value: string, without: unknown, withIt: unknown, scenario: Scenario): Effect => ({
  value,
  scenario,
  without,
  with: withIt,
});

export const service = 'ocf:test:Service';

/** A cluster with a fence device. `script` is committed, and the cluster gets a second to act on it. */
export function cluster(script: string, conduct?: (call: Call) => Conduct | undefined): ScriptedCluster {
  const made = new ScriptedCluster();
  if (conduct !== undefined) made.conduct = conduct;
  return made.configure(`primitive power stonith:fence_test\n${script}`);
}

/** Statements that are valid with an empty setting too. */
export const property = (setting: string): string => `property note=x ${setting}`;
export const meta = (setting: string): string => `meta note=x ${setting}`;

/** A resource that prefers n3, and is monitored every second. */
export const web = (more = ''): string =>
  `primitive web ${service} ${more} op monitor interval=1s\nlocation web-on-n3 web 100: n3`;

/** `what` is `ACTION`, `ACTION SUBJECT` or `ACTION SUBJECT NODE`. */
export const when =
  (what: string, conduct: Conduct) =>
  ({ action, subject, node }: Call): Conduct | undefined =>
    `${action} ${subject} ${node} `.startsWith(`${what} `) ? conduct : undefined;

export const fencings = ({ calls }: ScriptedCluster): readonly string[] =>
  calls
    .filter(({ action }) => action === 'reboot' || action === 'off')
    .map(({ action, subject }) => `${action} ${subject}`);

/** Whether the calls were started at the same time, given that each takes at least 100 ms. */
export const overlap = (calls: readonly Call[]): boolean =>
  calls.length > 1 && Math.max(...calls.map(({ at }) => at)) - Math.min(...calls.map(({ at }) => at)) < 100;

/** Whole seconds from `since` to the first of the calls after it; undefined if there is none. */
export function secondsUntil(calls: readonly Call[], since: number): number | undefined {
  const first = calls.find(({ at }) => at >= since);
  return first && Math.floor((first.at - since) / 1000);
}
