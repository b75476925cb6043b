/** The steps of `service rotate-password`. Each node derives the passwords itself, so one that is down catches up before its next start. */
import { rotationMetaName } from '@systole/cib';
import { withValue } from '@systole/language/model/values';
import { editing, type Step } from '@systole/procedures/driven-steps';
import type { Rotation } from '@systole/procedures/preparation-task';
import { formatRotation, membersOf } from '../preparation.ts';

export interface PasswordRotation {
  readonly service: string;
  readonly resource: string;
  /** An interrupted rotation may have left two versions. */
  readonly from: Rotation;
  /** The new version. */
  readonly to: string;
}

/** Several retries of a node's preparation. */
const nodesTimeoutMs = 90_000;

/** A server accepts a password before any node logs in with it, and until the last one has stopped doing so. */
export const rotationPhases = ({
  from,
  to,
}: Pick<PasswordRotation, 'from' | 'to'>): readonly (readonly [string, Rotation])[] => [
  ...(from.accepted === undefined ? [] : [['completing the previous rotation', from] as const]),
  ['adding the new password', { used: from.used, accepted: to }],
  ['switching to the new password', { used: to, accepted: from.used }],
  ['revoking the old password', { used: to }],
];

export function rotationSteps(input: PasswordRotation): readonly Step[] {
  const { service, resource } = input;
  return rotationPhases(input).flatMap(([text, rotation]): readonly Step[] => {
    const value = formatRotation(rotation);
    return [
      {
        text,
        edit: editing((draft) => draft.update(withValue(draft.need(service), 'meta', rotationMetaName, value))),
      },
      {
        text,
        isAnnounced: true,
        until: ({ cib }) =>
          membersOf(cib, resource).every(({ role, report }) => role === undefined || report?.rotation === value),
        timeoutMs: nodesTimeoutMs,
      },
    ];
  });
}
