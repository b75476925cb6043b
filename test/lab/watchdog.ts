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

/** Runs the watchdog until the machine loses power. `bite` cuts the power. */
export function armWatchdog(machine: Machine, countdownS: number, bite: () => void): void {
  const path = `/proc/${machine.pid}/root${watchdogDevice}`;
  // Opened for reading and writing, the pipe does not reach EOF when a daemon closes it.
  const reader = spawn('sh', ['-c', `exec 3<>${path}; exec setpriv --pdeathsig KILL cat <&3`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let countdown: NodeJS.Timeout | undefined;
  reader.stdout.on('data', (fed: Buffer) => {
    clearTimeout(countdown);
    countdown = undefined;
    // The magic close character disarms it, like softdog with nowayout=0.
    if (!fed.toString().endsWith('V')) countdown = setTimeout(bite, countdownS * 1000);
  });
  void machine.off.then(() => {
    clearTimeout(countdown);
    reader.kill();
  });
}
