/**
 * Serializes the CIB record. With remote nodes, `entries` is stored under a different name: the first release does not
 * check the format, and this makes it refuse the record (`routing/remote-nodes-requirement.ts`).
 */
import { bundlesCibFormat, cibFormat, type CibRecord } from '../context/contract.ts';
import { refuseLater } from './format.ts';

export function writeCib(record: CibRecord): string {
  if (record.format === cibFormat) return JSON.stringify(record);
  const { entries, ...rest } = record;
  return JSON.stringify({ ...rest, notDelivered: entries });
}

/** Returns undefined if the text is not a CIB record. @throws SystoleError if a later release wrote it. */
export function readCib(text: string): CibRecord | undefined {
  const { notDelivered, ...rest } = JSON.parse(text) as Partial<CibRecord> & { notDelivered?: CibRecord['entries'] };
  refuseLater(rest.format, bundlesCibFormat, 'the CIB on disk');
  const record = notDelivered === undefined ? rest : { ...rest, entries: notDelivered };
  const isWhole = typeof record.lineage === 'number' && Array.isArray(record.entries) && record.replica !== undefined;
  return isWhole ? (record as CibRecord) : undefined;
}
