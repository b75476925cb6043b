/** Parsers for argument values that several commands accept. Each throws a UsageError for an invalid value. */
import { parseDuration } from '@systole/kernel';
import { UsageError } from './failure.ts';

/** Returns milliseconds. `label` names the option in the error message. */
export function durationArgument(text: string, label?: string): number {
  const duration = parseDuration(text);
  if (!duration.ok) throw new UsageError(label === undefined ? duration.error : `${label}: ${duration.error}`);
  return duration.value;
}

export function pairArgument(word: string): readonly [name: string, value: string] {
  const at = word.indexOf('=');
  if (at < 1) throw new UsageError(`expected NAME=VALUE, found "${word}"`);
  return [word.slice(0, at), word.slice(at + 1)];
}

export function timeArgument(text: string): number {
  const time = Date.parse(text);
  if (Number.isNaN(time))
    throw new UsageError(`invalid time "${text}"; use ISO 8601, for example 2026-07-01T00:00:00Z`);
  return time;
}
