/** Warns of the deploys that have failed while no command was watching them. */
import type { StatusFinding } from '@systole/api';
import { isDeployKind } from '@systole/api/service-rows';
import { type Cib, proceduresIn, serviceOf } from '@systole/cib';
import { printable } from '@systole/kernel';
import { deployAgain } from '@systole/language/edits/remedies';

/** The release may have been repaired without another deploy. `service show` has the outcome for longer. */
const shownForS = 24 * 3600;

/** `now` is Unix time in milliseconds. */
export const failedDeploys = ({ status, configuration }: Cib, now: number): readonly StatusFinding[] =>
  (status.outcomes ?? []).flatMap(({ kind, service = '', result, cause = '', endedAt, isUnreported }) => {
    const hasFailed = isDeployKind(kind) && (result === 'failed' || result === 'rolledBack');
    if (!hasFailed || isUnreported !== true || now / 1000 - endedAt > shownForS) return [];
    if (!configuration.resources.some(({ id }) => id === service)) return [];
    if (proceduresIn(status).some((one) => serviceOf(one) === service)) return [];
    // Only the operator has the commands of a release, and a deploy without them would retire the stored ones.
    const cures = kind === 'deploy' ? [deployAgain(service)] : [];
    return {
      code: 'deploy.failed',
      level: 'warning',
      text: printable(`the last deploy of ${service} failed`),
      cause: printable(cause.split('\n')[0] ?? ''),
      advice: `fix the cause, then ${cures[0] === undefined ? 'repeat the deploy' : `run: ${cures[0].command}`}`,
      since: endedAt * 1000,
      about: { resource: service },
      cures,
    } as const;
  });
