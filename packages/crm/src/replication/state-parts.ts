/**
 * Transfers a CIB that does not fit into one message. Admission control keeps the CIB below that limit, but earlier
 * releases did not, and the status section and the change history grow by themselves.
 */
import type { ReplicaState } from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import { checkMessage, type StatePart } from '../contract/messages.ts';

/** A character takes at most three bytes as JSON in UTF-8, so a part fits the smallest `message_max`, 64 KiB. */
const partLength = 20_000;

export function splitState(replica: ReplicaState): readonly StatePart[] {
  const text = JSON.stringify(replica);
  const count = Math.ceil(text.length / partLength);
  return Array.from({ length: count }, (_, index) => ({
    type: 'statePart',
    index,
    count,
    text: text.slice(index * partLength, (index + 1) * partLength),
  }));
}

/** Reassembles a replica from the texts of all its parts, in order. */
export function joinState(texts: readonly string[]): Result<ReplicaState, string> {
  let replica: unknown;
  try {
    replica = JSON.parse(texts.join(''));
  } catch (error) {
    return fail(String(error));
  }
  const checked = checkMessage({ type: 'state', replica });
  return checked.ok ? ok(replica as ReplicaState) : checked;
}
