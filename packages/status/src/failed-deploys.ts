/** Warns of the deploys that have failed while no command was watching them, and of interrupted migrations. */
import type { StatusReport } from '@systole/api';
import { isDeployKind } from '@systole/api/service-rows';
import { type Cib, describeInterruptedOnce, interruptedOnceIn, proceduresIn, serviceOf } from '@systole/cib';
import { printable, sh } from '@systole/kernel';

/** The release may have been repaired without another deploy. `service show` has the outcome for longer. */
const shownForS = 24 * 3600;

/** `now` is Unix time in milliseconds. */
export const failedDeploys = (cib: Cib, now: number): StatusReport['messages'] => [
  ...unreportedFailures(cib, now),
  ...interruptedOnceIn(cib).map(
    (one) => ({ level: 'warning', text: printable(describeInterruptedOnce(one)) }) as const,
  ),
];

const unreportedFailures = ({ status, configuration }: Cib, now: number): StatusReport['messages'] =>
  (status.outcomes ?? []).flatMap(({ kind, service = '', result, cause = '', endedAt, isUnreported }) => {
    const hasFailed = isDeployKind(kind) && (result === 'failed' || result === 'rolledBack');
    if (!hasFailed || isUnreported !== true || now / 1000 - endedAt > shownForS) return [];
    if (!configuration.resources.some(({ id }) => id === service)) return [];
    if (proceduresIn(status).some((one) => serviceOf(one) === service)) return [];
    const advice = `Install a working release, and run: ${sh`systole service deploy ${service}`}`;
    const [summary] = cause.split('\n');
    return {
      level: 'warning',
      text: printable(`the last deploy of ${service} failed: ${summary}. ${advice}`),
    } as const;
  });
