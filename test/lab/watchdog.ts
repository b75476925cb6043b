/**
 * A simulated hardware watchdog for a namespace machine, which has no kernel of its own. It cuts the machine's power if
 * it is not fed within its timeout. It runs outside the machine, so nothing inside can hang it. The kernel's real
 * watchdog is tested in guests; this one lets every node of a cluster have a watchdog.
 */
import { spawn } from 'node:child_process';
import type { Machine } from './namespaces.ts';

export const watchdogDevice = '/run/watchdog';

/**
 * Boot commands that create the device as a named pipe. A pipe has no timeout ioctl, so the timeout is published in
 * sysfs.
 */
export const makeWatchdog = (countdownS: number | string): string =>
  `mkfifo ${watchdogDevice} && mount -t tmpfs tmpfs /sys/dev/char && mkdir /sys/dev/char/0:0 && ` +
  `echo ${countdownS} >/sys/dev/char/0:0/timeout &&`;

/**
 * Prints a line when the device `$1` has not been fed for `$2` seconds. Any byte feeds it, including the NUL that sbd writes,
 * but the magic close character disarms it, like softdog with nowayout=0. Opened for reading and writing, the pipe does not
 * reach EOF when a daemon closes it.
 */
const countdown = `
exec 3<>"$1" || exit
while read -r -d '' -n 1 -u 3 $timeout byte; do
  if [ "$byte" = V ]; then timeout=; else timeout="-t $2"; fi
done
echo expired`;

/**
 * Runs the watchdog until the machine loses power. `bite` cuts the power. The countdown has its own process, because a timer
 * in a stalled test process would expire before the pending feeds are read, and reset every healthy machine.
 */
export function armWatchdog(machine: Machine, countdownS: number, bite: () => void): void {
  const path = `/proc/${machine.pid}/root${watchdogDevice}`;
  const watchdog = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', 'bash', '-c', countdown, 'watchdog', path, `${countdownS}`],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  watchdog.stdout.once('data', () => bite());
  void machine.off.then(() => {
    watchdog.stdout.destroy();
    watchdog.kill();
  });
}
