/** A replication record as one line, such as `term=2 offset=100 in-sync=a,b ids=new,old`, for tests. */
import { type CopyRecord, currentCopies, statesOf } from '../src/replication/copy-record.ts';
import { type ReplicationRecord, replicationRecordOf } from '../src/replication/record.ts';

export function storedRecord(text: string): CopyRecord {
  const { 'in-sync': members = '', ...details }: CopyRecord['details'] = Object.fromEntries(
    text.matchAll(/([\w-]+)=(\S*)/gu).map(([, name = '', value = '']) => [name, value]),
  );
  return { copies: statesOf(members.match(/[^,]+/gu) ?? []), requests: {}, details };
}

export const parseRecord = (text: string): ReplicationRecord => replicationRecordOf(storedRecord(text));

export function recordText(record: CopyRecord): string {
  const { term, offset, ...rest } = record.details;
  const fields = { term, offset, 'in-sync': currentCopies(record).join(), ...rest };
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}
