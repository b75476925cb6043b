/** Findings about running resources whose health check fails. */
import type { ServicePart, StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { isCheckFailure, isCheckTimeout, resourceIdOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import { cleanUp } from '@systole/language/edits/remedies';

type Degraded = NonNullable<StatusReport['degraded']>[number];

/** A service that waits for a slow backend looks hung, so the operator has to know which it is. */
export function slowCheckHints(
  resource: string,
  part: ServicePart | undefined,
  reasonCode: string | undefined,
): readonly string[] {
  if (!isCheckTimeout(reasonCode)) return [];
  const command =
    part?.kind === 'program'
      ? sh`systole service set ${part.service} --check-timeout 30s`
      : sh`systole resource meta ${resourceIdOf(resource)} set health-check-timeout 30s`;
  return [`If it is only slow, allow more time, for example: ${command}`];
}

const likelyCause = 'the likely cause is a dependency of the service, or the health check itself';

export function healthCheckFinding(
  { resource, node, reason, reasonCode, healthCheck }: Degraded,
  report: StatusReport,
): StatusFinding {
  const names = namesIn(report);
  const name = resourceIdOf(resource);
  const about = { resource: name, node };
  if (healthCheck === 'failing') {
    const isSibling = (other: Pick<Degraded, 'resource' | 'node'>): boolean =>
      resourceIdOf(other.resource) === name && other.node !== node;
    const isShared =
      report.degraded?.some((other) => isSibling(other) && other.healthCheck !== undefined) === true ||
      report.failures.some((other) => isSibling(other) && isCheckFailure(other.result?.reasonCode));
    const advice = isShared ? likelyCause : 'the cluster recovers it unless the check passes again within that time';
    const text = `${names.checkedBy(name)} is failing its health check on ${node}`;
    return {
      code: 'resource.checkFailing',
      level: 'warning',
      text,
      cause: reason,
      advice: [advice, ...slowCheckHints(name, names.partOf(name), reasonCode)].join('. '),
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
