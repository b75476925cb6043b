/**
 * Compatibility with release 0.7.0, whose agents and daemons reported only text. These functions derive the codes that this release
 * would have reported. A new code needs no entry here.
 */

const volumeCauses = [
  ['cannot-attach', /^cannot attach/u],
  ['disk-failed', /^the disk has failed/u],
  ['disk-missing', /^no disk/u],
  ['incomplete', /^(?:incomplete|resynchronizing)/u],
  ['not-promotable', /^cannot be promoted: /u],
  ['peer-error', /\bcannot connect, because of an error on /u],
  ['local-error', /\bcannot (?:connect to|replicate|take over)\b/u],
] as const;

export const legacyVolumeCodes = (cause: string): readonly string[] =>
  volumeCauses.flatMap(([code, pattern]) => (pattern.test(cause) ? code : []));

const reasons = [
  ['not-started', /^the cluster does not start \S+ on any node$/u],
  ['daemonized', /must stay in the foreground/u],
  ['not-ready', /not ready within/u],
  ['check-failing', /health check/u],
] as const;

/** For an exit reason, or the cause of a procedure's failure. */
export const legacyReasonCode = (text: string): string | undefined =>
  reasons.find(([, pattern]) => pattern.test(text))?.[0];
