/**
 * The record of the CIB as it stands on the disk. With remote nodes the entries have another name there: the first release does
 * not look at the format, and must not start on it (`node/src/routing/remote-nodes-requirement.ts`).
 */
import { bundlesCibFormat, cibFormat, type CibRecord } from '@systole/node';
import { refuseLater } from './format.ts';

export function writeCib(record: CibRecord): string {
  if (record.format === cibFormat) return JSON.stringify(record);
  const { entries, ...rest } = record;
  return JSON.stringify({ ...rest, notDelivered: entries });
}

/** Undefined: it is not what this program writes. @throws SystoleError if a later release has written it. */
export function readCib(text: string): CibRecord | undefined {
  const { notDelivered, ...rest } = JSON.parse(text) as Partial<CibRecord> & { notDelivered?: CibRecord['entries'] };
  refuseLater(rest.format, bundlesCibFormat, 'the CIB on disk');
  const record = notDelivered === undefined ? rest : { ...rest, entries: notDelivered };
  const isWhole = typeof record.lineage === 'number' && Array.isArray(record.entries) && record.replica !== undefined;
  return isWhole ? (record as CibRecord) : undefined;
}
