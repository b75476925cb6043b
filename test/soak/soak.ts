import type { Allowances } from './allowances.ts';
import type { Report } from './report.ts';
import type { SoakCluster } from './rig/cluster.ts';

/** What rounds and oracles share. */
export interface Soak {
  readonly cluster: SoakCluster;
  readonly allow: Allowances;
  readonly report: Report;
}
