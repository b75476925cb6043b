/** What the agent reads from a disk to judge its copy, and the node attribute in which it reports that to its peer. */
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { volumeIds } from '../../plan/volumes.ts';
import type { BackingDisk } from './backing-disk.ts';
import type { CopyEvidence, PeerReport } from './volume-proof.ts';
import type { VolumeFacts } from './volume-rules.ts';

export const copyAttribute = `volume-copy-${volumeIds.primitive}`;
export const acknowledgmentAttribute = `volume-acknowledged-${volumeIds.primitive}`;
export const scoreAttribute = `master-${volumeIds.primitive}`;

/** Each write is one committed transaction of the journal. */
export const positionOf = ({ lastWrite }: BackingDisk): number => 2 * lastWrite + 1;

export const evidenceOf = (disk: BackingDisk | undefined): CopyEvidence => ({
  position: disk === undefined || disk.state === 'Inconsistent' ? undefined : positionOf(disk),
  generations: disk === undefined ? [] : [disk.generation, disk.base ?? 0, ...disk.history],
});

export function ownReport({ role, disk, connection, isUnproven }: VolumeFacts, evidence: CopyEvidence): string {
  const report = (state: PeerReport['state'], known: Partial<CopyEvidence> = {}): string =>
    JSON.stringify({ state, generations: [], ...known });
  if (connection === 'Connected') return report('connected');
  if (role === 'Primary')
    return report(disk === 'UpToDate' ? 'primary' : 'incomplete', { generations: evidence.generations });
  if (disk === 'Diskless') return report('diskless');
  return report(disk === 'Inconsistent' ? 'incomplete' : isUnproven === true ? 'unproven' : 'proven', evidence);
}

export const attributeOf = (cib: Cib | undefined, node: string, name: string): string | undefined =>
  cib && transientAttributes(nodeState(cib, node)).get(name);

export function reportFrom(cib: Cib | undefined, node: string): PeerReport | undefined {
  const report = attributeOf(cib, node, copyAttribute);
  return report === undefined ? undefined : (JSON.parse(report) as PeerReport);
}
