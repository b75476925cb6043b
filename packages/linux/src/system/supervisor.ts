/**
 * Sends readiness, watchdog and shutdown notifications to systemd. Node has no Unix datagram sockets, so this runs
 * `systemd-notify`. Does nothing unless `NOTIFY_SOCKET` is set.
 */
import { execFile } from 'node:child_process';

/**
 * Sends assignments such as `READY=1`, `STOPPING=1`, `WATCHDOG=1` or `STATUS=…`. Never rejects; a failure is returned
 * in `problem`.
 */
export function notifySupervisor(...args: readonly string[]): Promise<{ readonly problem?: string }> {
  if (process.env['NOTIFY_SOCKET'] === undefined) return Promise.resolve({});
  return new Promise((resolve) => {
    // systemd checks the sender's pid, so pass the daemon's.
    execFile('systemd-notify', [`--pid=${process.pid}`, ...args], (error) => {
      resolve(error === null ? {} : { problem: `systemd-notify: ${error.message}` });
    });
  });
}
