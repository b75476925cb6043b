/**
 * What only a node itself can know about its ability to take over from another. Each member checks itself and publishes
 * the result in a private attribute, so that the analysis is the same on all of them.
 */
import type { UnitHazard } from '@systole/api';
import { type Cib, factByNode, type NodeFact, nodeFacts } from '@systole/cib';
import type { ObservedData } from '@systole/services/state/service-data';
import type { PortFacts } from './port-conflicts.ts';
import type { UnreadyBundle } from './unready-bundles.ts';

/** Empty lists are omitted, and a node with nothing to report has no attribute. */
export interface Readiness extends Partial<PortFacts> {
  readonly missing?: readonly MissingSoftware[];
  /** The resources whose start could not be rehearsed, as when the lookup of a user times out. */
  readonly untested?: readonly string[];
  readonly unreadyBundles?: readonly UnreadyBundle[];
  /** The results of this node's checks of fence devices, by check id (`fence-checks.ts`). */
  readonly fenceChecks?: Readonly<Record<string, FenceCheckResult>>;
  readonly downLinks?: readonly { readonly link: number; readonly peer: string }[];
  /** Why this node cannot use the arbiter or witness. */
  readonly deviceProblem?: string;
  readonly unitHazards?: readonly UnitHazard[];
  /** The working directories, programs and scripts whose paths contain a symbolic link. */
  readonly releaseLinks?: readonly { readonly path: string; readonly target: string }[];
  readonly isDisabledAtBoot?: true;
  /** The daemon's unit and managed units, if they run a program or library that an update has replaced. */
  readonly outdatedUnits?: readonly string[];
  readonly isRebootRequired?: true;
  /** Where the services that run on this node, or have run there, keep their data. */
  readonly data?: readonly ObservedData[];
}

/**
 * - `ok`: the device has responded.
 * - `unlisted`: it does not know the node.
 * - `failed`: it could not report the node's power state.
 * - `off`: it reported an online node as powered off.
 * - `skipped`: it has no power state to report.
 * - `busy`: other operations have interrupted every query so far.
 */
export type FenceCheckResult = 'ok' | 'unlisted' | 'failed' | 'off' | 'skipped' | 'busy';

export interface MissingSoftware {
  /** An agent's name, a unit, a path or a user. */
  readonly what: string;
  /** The unit is installed, but masked. */
  readonly isMasked?: true;
  readonly isUser?: true;
  /** The path exists, but this user may not enter it or, with `isProgram`, run it. */
  readonly deniedTo?: string;
  readonly isProgram?: true;
  /** The agent that needs it, which affects all of its resources. */
  readonly agent?: string;
  /** The only resource that needs it. */
  readonly resource?: string;
}

export const readinessFact = nodeFacts.readiness as NodeFact<Readiness>;

/** The reports by node name. */
export const readinessIn = (cib: Cib): ReadonlyMap<string, Readiness> => factByNode(cib, readinessFact);
