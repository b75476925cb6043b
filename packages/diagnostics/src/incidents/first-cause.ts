/** Finds the line of a program's output that explains its failure. No cause is better than a wrong one. */
import type { FailureRow } from '@systole/api';
import { printable } from '@systole/kernel';
import { executionStatus } from '@systole/ra/exit-code';

/** The summary line of a stack trace. In a chain of exceptions, the last one counts. */
const exception = /^(?:Caused by: |Exception in thread \S+ )?[\w.$]*\w(?:Error|Exception)(?::| \[|$)/u;
const fatal = /\b(?:emerg|fatal|panic(?:ked)?|crit(?:ical)?)\b/iu;
/** A program's last word, which only refers to the errors before it. */
const verdict = /\b(?:due to|because of) (?:an? )?fatal error|\bfatal errors found\b/iu;
const error =
  /\b(?:alert|err(?:or|no)?|denied|cannot|can't|could ?n[o']t|unable|no such|not (?:found|exist)|doesn't exist|invalid|unknown|unexpected|refused|in use|fail(?:ed|ure)|killed)\b/iu;
/** It explains every error around it. */
const fullDisk = /\b(?:no space left on device|ENOSPC|disk (?:\S+ ){0,3}full|disk quota exceeded)\b/iu;
/** A low log level or an access log entry. Such lines may contain any of the words above. */
const routine =
  /^\W*(?:debug|info|notice|warn(?:ing)?)\b|(?:\[|level"?[=:] ?"?|- )(?:debug|info|notice|warn(?:ing)?)\b|HTTP\/[\d.]+" \d{3}\b|\] code \d{3}, message /iu;

/** What systemd and systemctl print about every unit that fails. */
const fromSystemd = /\bsystemd\[1\]: |^(?:Job for |See "systemctl)/u;
const jobFailed = /Job for \S+ failed/u;

/** The journal's prefix, or a program's own timestamp. */
const prefix = /^(?:\w{3} +\d+ \d\d:\d\d:\d\d )?(?:\S+\[\d+\]: )?(?:\d{4}[-/]\d\d[-/]\d\d[ T][\d:.,]+\S* )?/u;
/** A redundant log level, or nginx's process and thread IDs. */
const clutter = /^ERROR: |(?<=\]) \d+#\d+:/u;

const lengthMax = 185;

type Failure = Pick<FailureRow, 'operation' | 'result'>;

export const hasTimedOut = ({ result }: Failure): boolean => result?.status === executionStatus.timedOut;

/** `isWrapped`: the exit reason comes from a driver, which knows less than the program's own output. */
export function firstCause(failure: Failure, output: readonly string[], isWrapped = false): string | undefined {
  const { exitReason = '' } = failure.result ?? {};
  const stated = hasTimedOut(failure) || jobFailed.test(exitReason) ? '' : printable(exitReason);
  const printed = errorIn(lastWords(failure, output))?.replace(clutter, '') ?? '';
  let cause = `${stated}: ${printed}`;
  if (printed !== '' && (isWrapped || printed.includes(stated))) cause = printed;
  else if (stated.includes(printed)) cause = stated;
  return cause === '' ? undefined : shortened(cause);
}

/** The last line of a program that exited without a recognizable error. It may or may not be the cause. */
export function lastLine(failure: Failure, output: readonly string[]): string | undefined {
  const lines = lastWords(failure, output);
  const line = hasTimedOut(failure) || errorIn(lines) !== undefined ? undefined : lines.at(-1);
  return line === undefined ? undefined : shortened(line);
}

const shortened = (text: string): string =>
  text.length <= lengthMax ? text : `${text.slice(0, lengthMax).toWellFormed()}…`;

function lastWords({ operation }: Failure, output: readonly string[]): readonly string[] {
  const lines = lastAttempt(output)
    .filter((line) => !fromSystemd.test(line))
    .map((line) => line.trim().replace(prefix, '').trim())
    .filter((line) => line !== '');
  // A service that carried on with its work after an error did not die of it.
  return operation === 'monitor'
    ? lines.slice(lines.findLastIndex((line) => routine.test(line)) + 1)
    : lines.filter((line) => !routine.test(line));
}

/** Among consecutive errors, the first is the cause and the others are its consequences. */
function errorIn(lines: readonly string[]): string | undefined {
  const upToLast = lines.slice(0, lines.findLastIndex((line) => error.test(line)) + 1);
  return (
    lines.find((line) => fullDisk.test(line)) ??
    lines.findLast((line) => exception.test(line)) ??
    lines.find((line) => fatal.test(line) && !verdict.test(line)) ??
    upToLast[upToLast.findLastIndex((line) => !error.test(line)) + 1]
  );
}

/** A unit's journal may include an earlier attempt from the same second. */
function lastAttempt(output: readonly string[]): readonly string[] {
  const end = output.findLastIndex((line) => line.includes('systemd[1]: Failed to start '));
  const earlier = output.slice(0, end === -1 ? undefined : end);
  return output.slice(
    earlier.findLastIndex((line) => /systemd\[1\]: (?:Start(?:ing|ed)|Failed to start) /u.test(line)) + 1,
  );
}
