/** Cluster options that the controller itself needs, read from the configuration the way the policy engine names them. */
import { type Cib, parseBoolean } from '@systole/cib';
import { parseDuration } from '@systole/kernel';

/** The first value of `name` in the options' sets, by score. Sets with a rule do not count: only the policy engine reads them. */
export function clusterOption(cib: Cib, ...names: readonly string[]): string | undefined {
  const sets = cib.configuration.options
    .filter(({ rule }) => rule === undefined)
    .toSorted((a, b) => (b.score ?? 0) - (a.score ?? 0));
  for (const name of names) {
    for (const { pairs } of sets) {
      const found = pairs.find((pair) => pair.name === name)?.value;
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

export const isTrue = (text: string | undefined): boolean => parseBoolean(text ?? '') === true;

export function booleanOption(cib: Cib, fallback: boolean, ...names: readonly string[]): boolean {
  const text = clusterOption(cib, ...names);
  return text === undefined ? fallback : isTrue(text);
}

export function durationOption(cib: Cib, fallbackMs: number, ...names: readonly string[]): number {
  const text = clusterOption(cib, ...names);
  const parsed = text === undefined ? undefined : parseDuration(text);
  return parsed?.ok === true ? parsed.value : fallbackMs;
}

export function numberOption(cib: Cib, fallback: number, ...names: readonly string[]): number {
  const text = clusterOption(cib, ...names);
  const value = text === undefined || text.trim() === '' ? Number.NaN : Number(text);
  return Number.isFinite(value) ? value : fallback;
}

/**
 * After so long a node without quorum was reset by its watchdog, or runs nothing. 0: the cluster does not rely on that.
 * A negative value means twice the time of the watchdog, for which that of this node is taken, if it is known.
 */
export function watchdogTimeoutMs(cib: Cib, ownWatchdogMs = 0): number {
  const names = ['fencing-watchdog-timeout', 'stonith-watchdog-timeout'] as const;
  const isNegative = /^\s*-/.test(clusterOption(cib, ...names) ?? '');
  return isNegative ? 2 * ownWatchdogMs : durationOption(cib, 0, ...names);
}

export const hasFencing = (cib: Cib): boolean => booleanOption(cib, true, 'fencing-enabled', 'stonith-enabled');
