/** Runs `cluster cancel` on n3, against a cluster that a test provides. */
import type { ProcedureAction } from '@systole/api';
import { applyChange, type Change, type Cib, diff, procedureOfRun } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { inject } from '@systole/pe';
import { names, present } from '../../status/test/resilience-support.ts';
import { cancel } from '../src/cancel.ts';
import { controlled } from '../src/driven/control.ts';
import type { Observation } from '../src/host.ts';
import { Run } from '../src/run.ts';

export interface Cluster {
  cib: Cib;
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly lost: string | undefined;
  /** Lets some time pass. */
  readonly tick: () => void;
}

export function without(cib: Cib, node: string): Cib {
  const down = inject(cib, { nodesDown: [node] }, present.now);
  if (!down.ok) throw new Error(down.error.join());
  return down.value;
}

function observe({ cib, now, lost }: Cluster): Observation {
  const nodes = names.map((name) => ({ name, state: name === lost ? 'offline' : 'online' }));
  const members = names.map((name) => ({ name, votes: name === lost ? 0 : 1, isOnline: name !== lost }));
  const status = { node: 'n3', quorate: true, quorum: { state: 'held' }, nodes, resources: [] };
  return { cib, status, settings: { members }, isIdle: true, remaining: [], now, wall: now } as unknown as Observation;
}

function commit(cluster: Cluster, change: Change): void {
  const applied = applyChange(cluster.cib, change);
  if (!applied.ok) throw new Error(`conflict at ${applied.error[0]?.path}`);
  cluster.cib = applied.value;
}

function control(cluster: Cluster, runId: string, action: ProcedureAction): void {
  const { cib, now } = cluster;
  const procedure = procedureOfRun(cib.status, runId);
  if (procedure !== undefined) commit(cluster, diff(cib, controlled(cib, procedure, action, now)));
}

/** Returns what the command prints, or its error message. */
export function cancelIn(cluster: Cluster, isForced: boolean): string {
  const { procedure } = cluster.cib.status;
  if (procedure === undefined) throw new Error('no procedure is running');
  const steps = cancel(new Run({ runId: 'cancel', user: 'root', isForced }), procedure);
  try {
    for (let next = steps.next(); ;) {
      if (next.done === true) return next.value.join('\n');
      const { name, args } = next.value;
      if (name === 'change') commit(cluster, args[0] as Change);
      if (name === 'control') control(cluster, ...(args as [string, ProcedureAction]));
      if (name === 'sleep') cluster.tick();
      next = steps.next(name === 'observe' ? observe(cluster) : undefined);
    }
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return error.message;
  }
}
