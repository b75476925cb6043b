/** The input of the resilience analysis. */
import { isPlainPair, pairFencingAdvice } from '@systole/admission/lint/pair';
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import type { UnusableDevice } from '@systole/stonith';
import type { Readiness } from './readiness.ts';

export interface LossFacts {
  readonly cib: Cib;
  readonly report: Pick<StatusReport, 'nodes' | 'resources' | 'failures' | 'quorum'>;
  /** The devices that the fencer refuses to use for a node. */
  readonly unusableDevices?: readonly UnusableDevice[];
  /** Ids of the configured links. */
  readonly links: readonly number[];
  /** What each online member reports about itself. */
  readonly readiness: ReadonlyMap<string, Readiness>;
  /** The votes of the nodes that do not have exactly one. */
  readonly votes: Readonly<Record<string, number>>;
  /** The members of the view, oldest first. The oldest holds a witness's lease. */
  readonly membersByAge: readonly string[];
  readonly isQuorum: (members: readonly string[], hasDeviceVote: boolean) => boolean;
  readonly at: Epoch;
  readonly timeZone: string;
}

export const membersIn = ({ report }: LossFacts, state: 'online' | 'absent'): readonly string[] =>
  report.nodes
    .filter((node) => node.kind === 'member' && (node.state === 'online') === (state === 'online'))
    .map(({ name }) => name);

/** The fix for any fencing or quorum problem of two nodes without fence devices or a third vote. */
export const pairFix = ({ cib: { configuration }, report }: LossFacts): string | undefined =>
  isPlainPair(configuration, report.quorum.device !== undefined) ? pairFencingAdvice(configuration) : undefined;

export const namesListedMax = 3;

export function listed(names: readonly string[]): string {
  const more = names.length - namesListedMax;
  return more > 0 ? `${names.slice(0, namesListedMax).join(', ')} and ${more} more` : names.join(', ');
}
