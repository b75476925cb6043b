/** Findings about running resources whose health check fails. */
import type { ServicePart, StatusFinding, StatusReport } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import { cleanUp } from '@systole/language/edits/remedies';
import { isCheckFailure, sharedFailureNote, timeoutIn } from '@systole/ra/health-check-reasons';

type Row = Required<Omit<NonNullable<StatusReport['degraded']>[number], 'since'>>;

/** A service that waits for a slow backend looks hung, so the operator has to know which it is. */
export function slowCheckHints(resource: string, part: ServicePart | undefined, reason = ''): readonly string[] {
  const timeoutMs = isCheckFailure(reason) ? timeoutIn(reason) : undefined;
  if (timeoutMs === undefined) return [];
  const longer = `${Math.max(15, Math.ceil((3 * timeoutMs) / 1000))}s`;
  const command =
    part?.kind === 'program'
      ? sh`systole service set ${part.service} --check-timeout ${longer}`
      : sh`systole resource meta ${resourceIdOf(resource)} set health-check-timeout ${longer}`;
  return [`If it is only slow, allow more time: ${command}`];
}

const likelyCause = 'the likely cause is a dependency of the service, or the health check itself';

export function healthCheckFinding({ resource, node, reason, healthCheck }: Row, names: ResourceNames): StatusFinding {
  const name = resourceIdOf(resource);
  const about = { resource: name, node };
  if (healthCheck === 'failing') {
    const advice = reason.includes(sharedFailureNote)
      ? likelyCause
      : 'the cluster recovers it unless the check passes again within that time';
    const text = `${names.checkedBy(name)} is failing its health check on ${node}`;
    return {
      code: 'resource.checkFailing',
      level: 'warning',
      text,
      cause: reason,
      advice: [advice, ...slowCheckHints(name, names.partOf(name), reason)].join('. '),
      about,
      cures: [],
    };
  }
  return {
    code: 'resource.unhealthy',
    level: 'error',
    text: `${names.checkedBy(name)} is unhealthy on ${node}, and is left running because recovery has not helped`,
    cause: reason,
    advice: likelyCause,
    about,
    cures: [cleanUp(names, name)],
  };
}
