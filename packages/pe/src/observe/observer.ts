/** What the steps of the observation stage share. */
import type { FencingFailure } from '@systole/cib';
import type { ReadContext } from '../configuration/context.ts';
import type { Node } from './cluster-state.ts';
import type { ObservedResources } from './observed-resources.ts';

export interface Setting extends ReadContext {
  /** Seconds since the Unix epoch. */
  readonly now: number;
  readonly hasQuorum: boolean;
  readonly observedResources: ObservedResources;
  /** Notes that the result may be different at a later time. */
  readonly recheckAt: (at: number, reason: string) => void;
}

export interface Observer extends Setting {
  readonly nodes: readonly Node[];
  readonly nodeByName: ReadonlyMap<string, Node>;
  readonly fencingFailures: readonly FencingFailure[];
  /** An option or a constraint may prevent probes. */
  readonly restrictsProbes: boolean;
  readonly mayBeMasked: boolean;
}
