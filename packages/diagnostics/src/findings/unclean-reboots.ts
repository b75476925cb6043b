/** Findings about nodes that have rebooted without a shutdown, which are shown like a recent fencing. */
import { isOnlyByWatchdog } from '@systole/kernel';
import type { StatusFinding, StatusReport, UncleanReboot } from '@systole/api';
import { forgetFencing } from '@systole/language/edits/remedies';
import { causeRetentionMs } from './fencing.ts';

export const rebootCause = ({ cause }: UncleanReboot): string =>
  cause ?? 'it lost power, crashed, was reset from outside, or hung until a watchdog reset it';

export const uncleanRebootFindings = ({ nodes, fencing }: StatusReport, now: number): readonly StatusFinding[] =>
  nodes.flatMap(({ name, uncleanReboot: reboot }): readonly StatusFinding[] => {
    if (reboot === undefined || reboot.at < now - causeRetentionMs) return [];
    const wasFenced = fencing.some(
      ({ target, action, state, devices, startedAt, endedAt = startedAt }) =>
        target === name && action !== 'on' && state === 'ok' && !isOnlyByWatchdog(devices) && endedAt >= reboot.at,
    );
    if (wasFenced && reboot.cause === undefined) return [];
    return [
      {
        code: 'node.rebooted',
        level: 'note',
        text: `${name} rebooted without a shutdown`,
        cause: rebootCause(reboot),
        ...(reboot.cause === undefined
          ? { advice: `on ${name}, read the end of its previous log: journalctl -b -1 -e` }
          : {}),
        since: reboot.at,
        about: { node: name },
        cures: [forgetFencing(name)],
      },
    ];
  });
