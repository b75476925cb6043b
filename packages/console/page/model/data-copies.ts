/** The copies of a service's replicated volume, as the status reports them. */
import type { ResourceRow } from '@systole/api';
import { replicationLabel } from '@systole/api/resource-rows';
import type { Tone } from './states.ts';

export interface DataCopy {
  readonly node: string;
  readonly isMounted: boolean;
  readonly tone: Tone;
  readonly label: string;
  readonly detail: string;
}

type Verdict = Pick<DataCopy, 'tone' | 'label' | 'detail'>;

/** Sorted by node. Undefined if the service has no volume. */
export function copiesOf(service: string, resources: readonly ResourceRow[]): readonly DataCopy[] | undefined {
  const rows = resources.filter(({ partOf }) => partOf?.service === service && partOf.kind === 'data');
  if (rows.length === 0) return undefined;
  const running = rows.flatMap((row) =>
    row.nodes.map((node) => ({ node, isMounted: row.role === 'Promoted' && isObserved(row), ...verdictOf(row) })),
  );
  // A stopped copy has a row without a node, so only its peer tells where it is.
  const stopped = rows
    .flatMap(({ replication }) => replication?.volume?.peer ?? [])
    .filter((peer) => !running.some(({ node }) => node === peer))
    .map((node) => ({ node, isMounted: false, tone: 'warning', label: 'Not running', detail: '' }) as const);
  return [...running, ...stopped].toSorted((a, b) => a.node.localeCompare(b.node));
}

const isObserved = ({ flags }: ResourceRow): boolean => !flags.includes('unclean') && !flags.includes('maintenance');

function verdictOf(row: ResourceRow): Verdict {
  const { role, failed, flags, replication } = row;
  if (!isObserved(row)) {
    const detail = flags.includes('unclean') ? 'its node cannot be reached' : 'it is not monitored during maintenance';
    return { tone: 'neutral', label: 'Unknown', detail };
  }
  if (failed) return { tone: 'error', label: 'Failed', detail: replication?.cause ?? '' };
  if (replication === undefined)
    return role.endsWith('ing')
      ? { tone: 'busy', label: 'In progress', detail: '' }
      : { tone: 'neutral', label: 'Unknown', detail: 'it has not reported its state yet' };
  const [state = '', ...more] = replicationLabel(replication).split(', ');
  const isSafe = replication.state === 'in-sync' && replication.volume?.soleCopy !== 'self';
  return {
    tone: isSafe ? 'ok' : replication.state === 'catching-up' ? 'busy' : 'warning',
    label: `${state.slice(0, 1).toUpperCase()}${state.slice(1)}`,
    detail: [replication.cause ?? [], more].flat().join('; '),
  };
}
