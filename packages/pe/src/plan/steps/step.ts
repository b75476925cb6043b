/** The vertices of a plan. `actions.ts` turns each into the action that is executed. */
import type { Action } from '@systole/cib';
import type { Node, PrimitiveInstance } from '../../observe/cluster-state.ts';
import type { MonitorChange } from '../../operations/monitors.ts';

export type Task =
  | Action
  | 'migrate_to'
  | 'migrate_from'
  | 'reload-agent'
  | 'probe'
  | 'monitor'
  | 'cancel'
  | 'notify'
  | 'delete'
  | 'clear_failcount';

export interface ResourceStep {
  readonly task: Task;
  readonly instance: PrimitiveInstance;
  readonly node: Node;
  readonly reason: string;
  /** Nothing runs, because fencing or a migration has the same effect. The step only keeps its place in the order. */
  readonly isImplied?: boolean;
  /** For `monitor` and `cancel`. */
  readonly recurring?: MonitorChange;
  /** For `clear_failcount`. */
  readonly movedAt?: number;
  /** For `notify`. */
  readonly notice?: {
    readonly timing: 'pre' | 'post';
    readonly verb: Action;
    readonly isByFencing: boolean;
    /** The notification reports nothing but the fencing of this instance. */
    readonly onlyAbout: PrimitiveInstance | undefined;
  };
}

export interface NodeStep {
  readonly task: 'fence' | 'unfence' | 'shutdown';
  readonly instance?: undefined;
  readonly node: Node;
  readonly reason: string;
}

/** Lets many steps wait for many others with a linear number of orderings. */
export interface Barrier {
  readonly task: 'barrier';
  readonly instance?: undefined;
  readonly name: string;
}

export type Step = ResourceStep | NodeStep | Barrier;

export const barrier = (name: string): Barrier => ({ task: 'barrier', name });

export const isReal = (step: Step): boolean =>
  step.instance === undefined ? step.task !== 'barrier' : step.isImplied !== true;
