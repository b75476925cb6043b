/** Finds the line that explains a failure. Programs print the cause first, and then its consequences. */

const looksLikeError =
  /\b(?:emerg|alert|fatal|panic|err(?:or)?|denied|cannot|can't|could ?n[o']t|unable|no such|not (?:found|exist)|doesn't exist|invalid|unknown|unexpected|refused|in use|fail(?:ed|ure)|killed)\b/iu;

/** What systemd logs about every unit that fails. It is only informative if the process was killed. */
const fromSystemd = /\bsystemd\[1\]: (?!.*\bkilled\b)|^(?:Job for |See "systemctl)/u;

/** The journal's prefix, a program's own timestamp, or a log level before the message. */
const prefix =
  /^(?:\w{3} +\d+ \d\d:\d\d:\d\d )?(?:\S+\[\d+\]: )?(?:\d{4}[-/]\d\d[-/]\d\d[ T][\d:.,]+\S* )?(?:ERROR: )?/u;
/** nginx's process and thread IDs. */
const processId = /(?<=\]) \d+#\d+:/u;

/** Exit reasons that repeat that the operation failed, without saying why. */
const onlyTheResult = /Job for \S+ failed|did not finish within/u;

const lengthMax = 185;

/**
 * `reason` is the result of the operation, such as `timed out` or `error (port 80 is in use)`. Returns the agent's own
 * explanation, or undefined if it gave none.
 */
export function firstCause(reason: string | undefined, output: readonly string[]): string | undefined {
  const exitReason = /^[^(]*\((.+)\)$/su.exec(reason ?? '')?.[1];
  const stated =
    exitReason === undefined || onlyTheResult.test(exitReason)
      ? undefined
      : exitReason.replace(/^the agent exited with code \d+: /u, '');
  const printed = lastAttempt(output)
    .filter((line) => !fromSystemd.test(line))
    .map((line) => line.trim().replace(prefix, '').replace(processId, ''))
    .find((line) => looksLikeError.test(line));
  const cause = printed === undefined || stated?.includes(printed) === true ? stated : withStated(printed, stated);
  return cause === undefined || cause.length <= lengthMax ? cause : `${cause.slice(0, lengthMax).toWellFormed()}…`;
}

/** The last journal lines of a unit may include those of an earlier attempt. */
function lastAttempt(output: readonly string[]): readonly string[] {
  const end = output.findLastIndex((line) => line.includes('systemd[1]: Failed to start '));
  const earlier = output.slice(0, end === -1 ? undefined : end);
  return output.slice(
    earlier.findLastIndex((line) => /systemd\[1\]: (?:Start(?:ing|ed)|Failed to start) /u.test(line)) + 1,
  );
}

/** An agent's exit reason is kept beside its output, unless it only repeats systemd's result. */
const withStated = (printed: string, stated: string | undefined): string =>
  stated === undefined || printed.includes(stated) || /\b(?:unit|systemd)\b|\.service\b/u.test(stated)
    ? printed
    : `${stated}: ${printed}`;
