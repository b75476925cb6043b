/** The work for which a tool needs the policy engine. It is plain data, because the daemon passes it to another process. */
import type { Cib, PolicyInput } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { GivenOption } from './arguments.ts';

export type PlanningJob = SimulationJob | ReasonsJob;

export interface SimulationInput {
  readonly cib: Cib;
  /** Whether it is the running cluster's CIB. */
  readonly isLive: boolean;
  /** The file given with `--xml-file`. */
  readonly path?: string;
}

export interface SimulationJob extends Present {
  readonly type: 'simulate';
  readonly input: SimulationInput;
  readonly given: readonly GivenOption[];
}

/** Why these resources do not run, on one node or on any. */
export interface ReasonsJob extends Present {
  readonly type: 'reasons';
  readonly cib: PolicyInput;
  readonly resources: readonly string[];
  readonly node: string | undefined;
}
