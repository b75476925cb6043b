/** Classifies the resources of a status report. It imports no code, so the console's page and the shell can load it cheaply. */
import type { Replication } from '@systole/cib';
import { formatBytes } from '@systole/kernel';

/** Whether a resource is a fence device and not a service. `agent` is the full name, such as `stonith:fence_ipmilan`. */
export const isFenceDevice = ({ agent }: { readonly agent?: string | undefined }): boolean =>
  agent?.startsWith('stonith:') === true;

/** `at least 45 s behind`, `1.5 MiB behind`. */
export function describeLag({ state, lagSeconds, lagBytes }: Replication): string | undefined {
  if (state === 'asynchronous' && (lagBytes ?? lagSeconds) === undefined) return 'less than 1 MiB behind';
  if (lagBytes === undefined)
    return lagSeconds === undefined ? undefined : `${lagSeconds > 0 ? 'at least ' : ''}${lagSeconds} s behind`;
  return `${formatBytes(lagBytes)} behind`;
}

const replicationLabels: Readonly<Record<Replication['state'], string>> = {
  'in-sync': 'in sync',
  asynchronous: 'asynchronous',
  'catching-up': 'catching up',
  broken: 'replication broken',
  invalid: 'replication unknown',
  unknown: 'replication not monitored',
};

export const formatMinute = (at: number): string => `${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

/** For lists of resources: `catching up, at least 45 s behind, cannot be promoted`, or `in sync, verified 2027-01-05 09:30 UTC`. */
export function replicationLabel(replication: Replication): string {
  const { soleCopy, soleSince } = replication.volume ?? {};
  const since = soleSince === undefined ? undefined : formatMinute(soleSince);
  if (replication.state === 'in-sync' && soleCopy === 'self')
    return `only current copy${since ? ` since ${since}` : ''}`;
  if (replication.state === 'broken' && soleCopy === 'peer' && since)
    return `${replicationLabels.broken}, last in sync ${since}`;
  const verified = replication.state === 'in-sync' ? replication.volume?.verified : undefined;
  const detail = verified === undefined ? describeLag(replication) : `verified ${formatMinute(verified.at)}`;
  return [replicationLabels[replication.state], detail ?? [], promotionLabel(replication) ?? []].flat().join(', ');
}

function promotionLabel({ isPromotable, isLastResort }: Replication): string | undefined {
  if (isLastResort === true) return 'promoted only as a last resort';
  return isPromotable === undefined ? undefined : `${isPromotable ? 'can' : 'cannot'} be promoted`;
}

/** The label, with the reason if a database's standby cannot be promoted. */
export function standbyLabel(replication: Replication): string {
  const { isPromotable, cause } = replication;
  return `${replicationLabel(replication)}${isPromotable === false && cause !== undefined ? ` (${cause})` : ''}`;
}
