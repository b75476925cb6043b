/** The types that an option can have. Each parses text, ignoring letter case, and explains what is wrong with it. */
import { durationExamples, formatDuration, nearest, readDuration } from '@systole/kernel';
import { parseBoolean } from '../model/boolean.ts';
import { formatScore, INFINITY, parseScore } from '../model/score.ts';
import { parseDateTime } from '../rules/calendar.ts';

export interface ValueProblem {
  /** `warning`: the value is usable, and means the same as under Pacemaker. */
  readonly level: 'error' | 'warning';
  /** Part of the value is ignored. Only Pacemaker's tools and imports may write it. */
  readonly isTruncated?: true;
  /** Completes the sentence "NAME=VALUE …". */
  readonly reason: string;
  readonly advice: string;
}

/** With both fields present, `value` is the nearest usable reading of faulty text. */
export interface Parsed<T> {
  readonly value?: T;
  readonly problem?: ValueProblem;
}

export interface ValueType<T> {
  readonly kind: 'boolean' | 'integer' | 'score' | 'duration' | 'choice' | 'text';
  /** For help and the reference page: `duration, 10s to 1h`. */
  readonly description: string;
  /** The words to offer for completion. */
  readonly choices?: readonly string[];
  /** Older words that are still accepted, each with the choice that it stands for. */
  readonly aliases?: Readonly<Record<string, string>>;
  readonly parse: (text: string) => Parsed<T>;
}

export const invalid = (reason: string, advice: string): Parsed<never> => ({
  problem: { level: 'error', reason, advice },
});

export const text: ValueType<string> = { kind: 'text', description: 'text', parse: (value) => ({ value }) };

/**
 * Separated by commas, or by spaces before the next path's slash. Other spaces are part of a path, so it needs no quotes.
 * The paths are read without a trailing slash.
 */
export const absolutePaths: ValueType<readonly string[]> = {
  kind: 'text',
  description: 'absolute paths',
  parse(written) {
    const paths = written
      .split(/,|\s(?=\/)/)
      .map((path) => path.trim())
      .filter((path) => path !== '');
    const value = paths.filter((path) => /^\/[^*?]+$/.test(path)).map((path) => path.replace(/(?<=.)\/+$/, ''));
    const advice = 'list files and directories without wildcards, as in "/etc/nginx /etc/ssl/www.pem"';
    return value.length === paths.length ? { value } : { ...invalid('is not a list of absolute paths', advice), value };
  },
};

export const boolean: ValueType<boolean> = {
  kind: 'boolean',
  description: 'boolean',
  choices: ['true', 'false'],
  parse(written) {
    const value = parseBoolean(written);
    return value === undefined ? invalid('is not a boolean', suggest(written, ['true', 'false'])) : { value };
  },
};

function suggest(written: string, choices: readonly string[]): string {
  const near = nearest(written.trim(), choices);
  return near === undefined ? `use one of ${choices.join(', ')}` : `did you mean ${near}?`;
}

export function choice<const T extends string>(
  choices: readonly T[],
  aliases: Readonly<Record<string, NoInfer<T>>> = {},
): ValueType<T> {
  const byWord = new Map<string, T>(choices.map((word) => [word.toLowerCase(), word]));
  for (const [word, meaning] of Object.entries(aliases)) byWord.set(word.toLowerCase(), meaning);
  return {
    kind: 'choice',
    description: choices.join(', '),
    choices,
    aliases,
    parse(written) {
      const value = byWord.get(written.trim().toLowerCase());
      return value === undefined
        ? invalid(`is not one of ${choices.join(', ')}`, suggest(written, choices))
        : { value };
    },
  };
}

/** A value outside the range is an error, and is read as the nearest bound. */
function within(value: number, min: number, max: number, format: (bound: number) => string): Parsed<number> {
  if (value < min) return { ...invalid('is too small', `use at least ${format(min)}`), value: min };
  return value > max ? { ...invalid('is too large', `use at most ${format(max)}`), value: max } : { value };
}

/** Larger numbers are clamped to this value, beyond which no limit or count makes a difference. */
const integerMax = 2 ** 31 - 1;

export const integer = (min: number, max = integerMax): ValueType<number> => ({
  kind: 'integer',
  description: max === integerMax ? `integer, at least ${min}` : `integer, ${min} to ${max}`,
  parse: (written) =>
    /^\s*[+-]?\d+\s*$/.test(written)
      ? within(Math.min(Number(written), integerMax), min, max, String)
      : invalid('is not an integer', 'use digits only, without a unit'),
});

export const score = (min = -INFINITY): ValueType<number> => ({
  kind: 'score',
  description: min === -INFINITY ? 'score' : `score, at least ${min}`,
  parse(written) {
    const value = parseScore(written);
    return value === undefined
      ? invalid('is not a score', 'use an integer or INFINITY')
      : within(value, min, INFINITY, formatScore);
  },
});

/** About 49 days. Longer durations are clamped to this value, as in Pacemaker, where they must fit into 32 bits. */
const durationMaxMs = 2 ** 32 - 1;

function parseMs(written: string): Parsed<number> {
  const reading = readDuration(written);
  if (reading === undefined) return invalid('is not a duration', `write ${durationExamples}`);
  const value = Math.min(reading.ms, durationMaxMs);
  if (reading.caveat === undefined) return { value };
  const { kind, reason, advice } = reading.caveat;
  // Zero switches most features off, so a value that is truncated to zero is more than imprecise.
  const level = kind === 'truncated' && value > 0 ? 'warning' : 'error';
  return {
    value,
    problem: {
      level,
      ...(level === 'warning' && { isTruncated: true }),
      reason: `is read as ${formatDuration(reading.ms)}, because ${reason}`,
      advice,
    },
  };
}

/** In milliseconds. */
export const duration: ValueType<number> = { kind: 'duration', description: 'duration', parse: parseMs };

export const durationBetween = (minMs: number, maxMs: number): ValueType<number> => ({
  kind: 'duration',
  description: `duration, ${formatDuration(minMs)} to ${formatDuration(maxMs)}`,
  parse(written) {
    const parsed = parseMs(written);
    return parsed.value === undefined ? parsed : { ...parsed, ...within(parsed.value, minMs, maxMs, formatDuration) };
  },
});

/** A duration, or any negative number, which is read as -1. */
export const durationOrNegative: ValueType<number> = {
  kind: 'text',
  description: 'duration, or -1',
  parse: (written) => (/^\s*-\d/.test(written) ? { value: -1 } : parseMs(written)),
};

/** One duration for all nodes, or `node1:5s;node2:0`. The keys are node names in lower case; `*` stands for all nodes. */
export const durationPerNode: ValueType<ReadonlyMap<string, number>> = {
  kind: 'text',
  description: 'duration, or NODE:DURATION;…',
  parse(written) {
    const entries = /[:=]/.test(written)
      ? written.split(/[;\s]+/).flatMap((entry) => (entry === '' ? [] : [entry.split(/[:=]/)]))
      : [['*', written]];
    const value = new Map<string, number>();
    let problem: ValueProblem | undefined;
    for (const [node = '', time = '', ...surplus] of entries) {
      const parsed = parseMs(time);
      if (!value.has(node.toLowerCase())) value.set(node.toLowerCase(), parsed.value ?? 0);
      const isMalformed = node !== '*' && (node === '' || parsed.value === undefined || surplus.length > 0);
      const found = isMalformed
        ? invalid('is not a list of nodes and durations', 'write for example node1:10s;node2:0').problem
        : parsed.problem;
      if (problem?.level !== 'error') problem = found ?? problem;
    }
    return problem === undefined ? { value } : { value, problem };
  },
};

/** Kept as text, because its meaning depends on the time zone. */
export const dateTime: ValueType<string> = {
  kind: 'text',
  description: 'ISO 8601 date and time',
  parse: (value) =>
    parseDateTime(value, 'UTC') === undefined
      ? invalid('is not a date and time', 'write for example 2025-01-01T02:00:00')
      : { value },
};
