/** Recovery from disk: a pure function from the records in the state directory and the member note to a node's state. */
import type { StateRecord } from '@systole/messaging';
import type { CibRecord } from '../context/contract.ts';
import { readCib } from './cib-text.ts';
import { membershipFormat, refuseLater } from './format.ts';
import { type KnownAtStart, knownAtStart } from './known-at-start.ts';
import type { Noted } from './member-note.ts';
import type { Found, RecordRead } from './record-files.ts';
import type { SlotsRead } from './records.ts';

/**
 * If a slot of the membership record is lost, it may have held a newer record than the one that remains. The node then
 * skips this many view numbers, so that it never makes the same promise twice.
 */
const numbersAhead = 1000;

type Read<Content> = readonly [found: Found<Content>, problem?: string | undefined];

/** `problems` describes the damaged files. @throws SystoleError if a later release wrote any of the state. */
export function recover(
  cibRecord: RecordRead,
  membershipSlots: SlotsRead,
  noted: Noted,
): KnownAtStart & { readonly problems: readonly string[] } {
  const [cib, cibProblem] = cibIn(cibRecord);
  const [membership, membershipProblem] = membershipIn(membershipSlots);
  const problems = [cibProblem, membershipProblem].filter((problem) => problem !== undefined);
  return { ...knownAtStart({ cib, membership, ...noted }), problems };
}

function cibIn({ found, problem }: RecordRead): Read<CibRecord> {
  if (found.type === 'missing') return [found];
  if (found.type === 'damaged')
    return [{ type: 'damaged', previous: found.previous === undefined ? undefined : readCib(found.previous) }, problem];
  const content = readCib(found.content);
  return content === undefined
    ? [{ type: 'damaged' }, 'the CIB record is intact, but does not have the expected structure']
    : [{ type: 'present', content }, problem];
}

function membershipIn({ content, isDamaged, mayBeOld }: SlotsRead): Read<StateRecord> {
  if (content === undefined) return [{ type: isDamaged ? 'damaged' : 'missing' }];
  const { format, ...record } = JSON.parse(content) as StateRecord & { readonly format?: string };
  refuseLater(format, membershipFormat, 'the membership record on disk');
  const highestNumber = record.highestNumber + (mayBeOld ? numbersAhead : 0);
  const problem = 'a copy of the membership record is damaged or missing; using another one. Check the disk';
  return [{ type: 'present', content: { ...record, highestNumber } }, isDamaged ? problem : undefined];
}
