/**
 * The purpose of a constraint that Systole has created. It is stored as a reserved comment, because that is the only field of a
 * constraint that every release and the XML schema preserve without acting on it.
 */
import type { Constraint } from '../model/constraints.ts';
import { inferredPurpose } from './service-inference.ts';

/** These words are stored in the CIB, so they cannot change. */
const reservedComments = {
  /** The order of `--needs`. */
  needs: 'systole-needs',
  /** The colocation and the order of `--with`. */
  with: 'systole-with',
  /** The colocation of a floating address with its service's clone. */
  address: 'systole-address',
  /** The colocation and the order of a service with its volume. */
  volume: 'systole-volume',
  /** Keeps a volume on the nodes that have its copies. */
  'volume-nodes': 'systole-volume-nodes',
  /** Keeps a service or a volume on its node while a procedure changes it. */
  pin: 'temporary-pin',
  /** Belongs to a move in progress. The cluster removes it afterwards. */
  move: 'temporary-move',
} as const;

export type StoredPurpose = keyof typeof reservedComments;

/** `sole-copy` records the only current copy of a volume. `forced-copy` also permits its promotion if it is outdated. */
export type ConstraintPurpose = StoredPurpose | 'sole-copy' | 'forced-copy';

const purposes = new Map(
  Object.entries(reservedComments).map(([purpose, comment]): [string, StoredPurpose] => [
    comment,
    purpose as StoredPurpose,
  ]),
);

export const isSoleCopyId = (id: string): boolean => /^drbd-fence-by-systole-.+\.record$/.test(id);

/** Only for feature set 16, which keeps the record of a volume in a constraint. */
function recordPurpose(constraint: Constraint): ConstraintPurpose | undefined {
  if (constraint.kind !== 'location' || !isSoleCopyId(constraint.id)) return undefined;
  return constraint.rules.some(({ id = '' }) => /\.record-(?:created$|forced)/.test(id)) ? 'forced-copy' : 'sole-copy';
}

/** Undefined for an operator's own constraint. */
export const constraintPurpose = (constraint: Constraint): ConstraintPurpose | undefined =>
  recordPurpose(constraint) ??
  constraint.comments?.map((comment) => purposes.get(comment.trim())).find(Boolean) ??
  inferredPurpose(constraint);

/** Stores a purpose or, with `undefined`, removes it. The operator's comments are kept. */
export function withPurpose<Each extends Constraint>(constraint: Each, purpose: StoredPurpose | undefined): Each {
  const { comments: earlier = [], ...rest } = constraint;
  const comments = [
    ...earlier.filter((comment) => !purposes.has(comment.trim())),
    ...(purpose === undefined ? [] : [reservedComments[purpose]]),
  ];
  return (comments.length === 0 ? rest : { ...rest, comments }) as Each;
}
