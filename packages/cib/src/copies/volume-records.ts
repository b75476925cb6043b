/** Reads and writes the record of a replicated volume, and derives from it where the volume may be promoted. */
import { promotionBanId, type Volume, volumesOf } from '../configuration/volumes.ts';
import type { Cib } from '../model/cib.ts';
import type { Location } from '../model/constraints.ts';
import { INFINITY } from '../model/score.ts';
import { withSoleCopyConstraint } from './constraint-form.ts';
import { copyRecordOf, type StoredCopies, withCopyRecord } from './records.ts';
import { recordOfSoleCopy, type SoleCopy, soleCopyIn, volumeRecordKey } from './sole-copy.ts';

type Named = Pick<Volume, 'name'>;

/** Without such a record, no node has written without its peer. */
export const soleCopyOf = (cib: StoredCopies, { name }: Named): SoleCopy | undefined =>
  soleCopyIn(copyRecordOf(cib, volumeRecordKey(name)));

export function withSoleCopy(cib: Cib, { name }: Named, sole: SoleCopy | undefined): Cib {
  // Only for feature set 16: a change that was planned before the conversion brings the record as a constraint.
  const configuration = cib.status.copies && withSoleCopyConstraint(cib.configuration, name, undefined);
  return withCopyRecord(
    { ...cib, ...(configuration && { configuration }) },
    volumeRecordKey(name),
    recordOfSoleCopy(sole),
  );
}

/** For the policy engine: each record forbids promotion on every node that it does not name. */
export const promotionBansOf = (cib: StoredCopies): readonly Location[] =>
  volumesOf(cib.configuration).flatMap((volume): readonly Location[] => {
    const sole = soleCopyOf(cib, volume);
    if (sole === undefined) return [];
    const id = promotionBanId(volume, sole.isForced ? 'forced-copy' : 'sole-copy');
    const expression = { type: 'attribute', attribute: '#uname', operation: 'ne', value: sole.node } as const;
    const rule = { id: `${id}-rule`, role: 'Promoted', score: -INFINITY, expressions: [expression] } as const;
    return [{ kind: 'location', id, resource: volume.clone, rules: [rule] }];
  });
