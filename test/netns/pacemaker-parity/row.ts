/** The format of a row of the comparison, and the pieces that rows share. */
import type { ObservedCluster, Variables } from './observed-cluster.ts';

export interface Row {
  readonly name: string;
  /** Two by default, with `two_node`. */
  readonly nodes?: number;
  /** In the syntax of `crm configure`. */
  readonly configuration: string;
  /** Shell commands that agents run, by `AGENT ACTION` or `AGENT ACTION NODE`. */
  readonly hooks?: Variables;
  /** The services that run before the fault. By default, `app n1`. */
  readonly initially?: readonly string[];
  readonly fault?: (cluster: ObservedCluster) => unknown;
  /** The services that must run in the end, under both managers. */
  readonly running: readonly string[];
  /** The nodes that both managers must have fenced. By default, none. */
  readonly fenced?: readonly string[];
  /** Collects further facts in the end, which must be the same under both managers. */
  readonly observe?: (cluster: ObservedCluster) => unknown;
  readonly deliberate?: DeliberateDifference;
}

interface DeliberateDifference {
  /** What `observe` returns under each manager. */
  readonly pacemaker: unknown;
  readonly systole: unknown;
  /** The subject of its entry in docs/reference/compatibility.md. */
  readonly documented: string;
  /** Part of what `systole takeover check` prints about it. */
  readonly reported: string;
}

export const noFencing = 'property stonith-enabled=false';

/** A service that prefers n1. */
export const app = (clauses = ''): string => `primitive app ocf:parity:service ${clauses} op monitor interval=2s
location app-prefers-n1 app 50: n1`;

export const device = (name: string, parameters = 'pcmk_host_list="n1 n2 n3"', agent = 'fence_switch'): string =>
  `primitive ${name} stonith:${agent} params ip=${name} ${parameters}`;

export const lines = (...parts: readonly string[]): string => parts.join('\n');

export const powerLoss = (cluster: ObservedCluster): Promise<void> => cluster.lab.powerOff('n1');
export const cableCut = (cluster: ObservedCluster): Promise<void> => cluster.lab.network.cut('n1');
export const crash = (cluster: ObservedCluster): Promise<string> => cluster.shell('n1', 'rm -r /run/services/app');
export const standby = (cluster: ObservedCluster): Promise<string> => cluster.shell('n2', 'crm_standby -N n1 -v on');

export const startsAndStops = (cluster: ObservedCluster): readonly string[] =>
  cluster.names(String.raw`\w+ (start|stop)`);

export const pick = (variables: Variables, names: RegExp): Variables =>
  Object.fromEntries(Object.entries(variables).filter(([name]) => names.test(name)));

/** Hides the values of variables that differ from run to run, so that only their presence is compared. */
export const mask = (variables: Variables, names: RegExp): Variables =>
  Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, names.test(name) ? '(set)' : value]));
