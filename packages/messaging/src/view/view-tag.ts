/** View tags: an increasing number, and a hash that distinguishes attempts with the same number. */
import type { NodeId } from '@systole/kernel';
import type { Identity, ViewTag } from './view.ts';

/** The tag that means "no view". */
export const noView: ViewTag = { number: 0, hash: 0 };

export const sameTag = (a: ViewTag, b: ViewTag): boolean => a.number === b.number && a.hash === b.hash;

/** Computes the tag of the view that `initiator` proposes. Any node that knows the members can verify it. */
export function tagOf(number: number, initiator: NodeId, incarnation: number, members: readonly Identity[]): ViewTag {
  let hash = 0x811c9dc5;
  const mix = (value: number): void => {
    for (let rest = value, bytes = 0; bytes < 6; bytes++, rest = Math.floor(rest / 256)) {
      hash = Math.imul(hash ^ (rest % 256), 0x01000193) >>> 0;
    }
  };
  mix(number);
  mix(initiator);
  mix(incarnation);
  for (const member of members) {
    mix(member.node);
    mix(member.incarnation);
  }
  return { number, hash };
}
