/**
 * Only for feature set 16, which would find no records of current copies in the status after a downgrade, and could promote an outdated
 * copy. A CIB on disk therefore has them in its configuration, and `withCopies` has what this release puts in their place.
 */
import { type Cib, type ReplicaState, touchesCopies, withCopiesInConfiguration } from '@systole/cib';
import { checkMessage } from '@systole/crm';
import type { CibRecord, StoredEntry } from '../context/contract.ts';
import { restored } from './durable-cib.ts';

export interface DowngradableRecord extends CibRecord {
  readonly withCopies?: Pick<Cib['configuration'], 'options' | 'nodes' | 'constraints'> &
    Required<Pick<Cib['status'], 'copies'>>;
}

function changesCopies({ message }: StoredEntry): boolean {
  const checked = checkMessage(message);
  return checked.ok && checked.value.type === 'change' && touchesCopies(checked.value.change);
}

/** The previous release could not apply these entries. A start would apply them in the same way. */
function withEntriesApplied(record: CibRecord): CibRecord {
  const replayed = record.entries.some(changesCopies) ? restored(record) : undefined;
  if (replayed === undefined) return record;
  const [{ state, ...rank }, { term: _term, ...rest }] = [replayed, record];
  return { ...rest, ...rank, replica: state, entries: [] };
}

export function toDowngradable(given: CibRecord): DowngradableRecord {
  const record = withEntriesApplied(given);
  const replica = record.replica as Partial<ReplicaState>;
  const copies = replica.cib?.status.copies;
  if (replica.cib === undefined || copies === undefined) return record;
  const { options, nodes, constraints } = replica.cib.configuration;
  const cib = withCopiesInConfiguration(replica.cib);
  return { ...record, replica: { ...replica, cib }, withCopies: { options, nodes, constraints, copies } };
}

export function fromDowngradable({ withCopies, ...record }: DowngradableRecord): CibRecord {
  if (withCopies === undefined) return record;
  const { cib, records } = record.replica as ReplicaState;
  const { copies, ...sections } = withCopies;
  const configuration = { ...cib.configuration, ...sections };
  return { ...record, replica: { cib: { ...cib, configuration, status: { ...cib.status, copies } }, records } };
}
