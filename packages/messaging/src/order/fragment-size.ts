/**
 * Fragment sizing. A message that fits in one entry is not split. A longer one is split into fragments that fill
 * datagrams of the current size, without exceeding the maximum entry size.
 */
import { entryHead, orderedHead } from '../wire/codec-tables.ts';
import { entryBytesMax } from '../wire/limits.ts';

export interface FragmentSizes {
  /** Maximum size of a message that is sent as a single fragment. */
  readonly wholeBytes: number;
  /** Size of each fragment of a longer message. */
  readonly partBytes: number;
}

/** An extra fragment per datagram is worth its overhead only if it increases the payload by this factor. */
const worthwhile = 1.1;

/** `budget` is the number of bytes available for frames in one datagram. */
export function fragmentSizesFor(budget: number): FragmentSizes {
  const room = budget - orderedHead;
  const wholeBytes = Math.min(entryBytesMax, room - entryHead);
  const few = Math.floor(room / (wholeBytes + entryHead));
  const more = Math.floor(room / (few + 1)) - entryHead;
  return { wholeBytes, partBytes: (few + 1) * more > worthwhile * few * wholeBytes ? more : wholeBytes };
}
