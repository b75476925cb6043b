/** The checker's exit codes for a failed check. Node.js and the shell use others for their own errors. */
export const checkExitCode = {
  failed: 100,
  /** The service exited while the checker was waiting for it. */
  exited: 101,
  /** Two concurrent attempts have failed, which needs no further confirmation. */
  confirmed: 102,
  /** The command reports a problem that needs no recovery. */
  degraded: 103,
  /** The check got no response while the service's processes were working. */
  busy: 104,
  /** systemd is restarting the service after a clean or planned exit. */
  restarting: 105,
} as const;
