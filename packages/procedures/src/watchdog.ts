/** Warns before a daemon is stopped whose watchdog keeps running without it. */
import type { StatusReport } from '@systole/api';

export function noWayOutWarning({ node, selfFencing }: Pick<StatusReport, 'node' | 'selfFencing'>): string | undefined {
  const { device, countdownS, hasNoWayOut } = selfFencing?.watchdog ?? {};
  if (hasNoWayOut !== true) return undefined;
  const timeout = countdownS === undefined ? 'its timeout' : `${countdownS} s`;
  return (
    `warning: ${device} cannot be disarmed (nowayout), so it resets ${node} if the daemon is stopped for ${timeout}. ` +
    'To avoid that, set nowayout=0 for its driver in /etc/modprobe.d, and reboot first'
  );
}
