/** The inputs that every part of the configuration is evaluated with. */
import type { Cib, RuleContext } from '@systole/cib';
import type { Options } from './options.ts';

/** `ClusterState` satisfies this interface. */
export interface Context {
  readonly cib: Cib;
  readonly options: Options;
  /** Time, time zone and references. Callers add the node, agent or operation. */
  readonly ruleContext: RuleContext;
}

export interface ReadContext extends Context {
  /** Reports a part of the CIB that cannot be used as written. The rest of the cluster is still managed. */
  readonly reportError: (text: string) => void;
}

/** A node as rules see it. */
export interface RuleNode {
  readonly attributes: ReadonlyMap<string, string>;
}
