/** Serializes the CIB record. */
import { migrateCibRecord } from '@systole/cib/migrations';
import { cibFormat, type CibRecord } from '../context/contract.ts';
import { fromDowngradable, toDowngradable } from './configured-copies.ts';
import { refuseLater } from './format.ts';

export const writeCib = (record: CibRecord): string => JSON.stringify(toDowngradable(record));

/** Returns undefined if the text is not a CIB record. @throws SystoleError if a later release wrote it. */
export function readCib(text: string): CibRecord | undefined {
  const stored = JSON.parse(text) as { readonly format?: string };
  refuseLater(stored.format, cibFormat, 'the CIB on disk');
  const record: Partial<CibRecord> = migrateCibRecord(stored);
  const isWhole = typeof record.lineage === 'number' && Array.isArray(record.entries) && record.replica !== undefined;
  return isWhole ? fromDowngradable(record as CibRecord) : undefined;
}
