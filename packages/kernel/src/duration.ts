/**
 * The duration parser: `10s`, `5min`, `2hours`, a bare number of seconds, or ISO 8601 (`PT1M30S`).
 *
 * It accepts everything that Pacemaker accepts, with the same result. Pacemaker drops fractions and matches a unit by its
 * first letters, so `1.5s` is one second and `1m30s` is one minute. Such input comes back with a caveat.
 */
import type { Millis } from './brand.ts';
import { fail, ok, type Result } from './result.ts';

export interface DurationReading {
  readonly ms: Millis;
  /** Present if `ms` is probably not what the author meant. */
  readonly caveat?: DurationCaveat;
}

export interface DurationCaveat {
  /** `truncated`: part of the text is ignored. `unit`: the unit is unknown or misleading. */
  readonly kind: 'truncated' | 'unit';
  readonly reason: string;
  readonly advice: string;
}

const secondMs = 1000;
const minuteMs = 60 * secondMs;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** The first unit whose prefix matches applies. `spelling` matches the correct ways to write it. */
const units: readonly { readonly prefix: RegExp; readonly spelling: RegExp; readonly ms: number }[] = [
  { prefix: /^ms/, spelling: /^ms(?:ecs?|econds?)?$/, ms: 1 },
  { prefix: /^us/, spelling: /^us(?:ecs?|econds?)?$/, ms: 0.001 },
  { prefix: /^(?:s|$)/, spelling: /^(?:s|secs?|seconds?)?$/, ms: secondMs },
  { prefix: /^m/, spelling: /^(?:m|mins?|minutes?)$/, ms: minuteMs },
  { prefix: /^h/, spelling: /^(?:h|hrs?|hours?)$/, ms: hourMs },
  { prefix: /^(?:d|days?)$/, spelling: /^/, ms: dayMs },
];

const plain = /^\+?(\d+)(\.\d*)?\s*([a-z]*)(.*)$/s;
const iso = /^p(?:(\d+)y)?(?:(\d+)m)?(?:(\d+)w)?(?:(\d+)d)?(?:t(?=\d)(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?)?$/;
/** Matches forms such as `P30S`, which omit the T that ISO 8601 requires but are common in existing configurations. */
const isoWithoutT = /^p(?:(\d+)y)?(?:(\d+)m)?(?:(\d+)w)?(?:(\d+)d)?(?:(\d+)h)?()(?:(\d+)s)?$/;
const isoFieldsMs = [365 * dayMs, 30 * dayMs, 7 * dayMs, dayMs, hourMs, minuteMs, secondMs];

export const durationExamples = 'for example 30s, 5min, 250ms or PT1M30S';

const bounded = (ms: number): Millis => Math.min(Math.floor(ms), Number.MAX_SAFE_INTEGER) as Millis;

/**
 * Reads a duration from a CIB or from agent metadata, which must mean the same as under Pacemaker. Undefined if `text` is not
 * a duration. Fractions of a millisecond are dropped; the largest result is 2^53 ms.
 */
export function readDuration(text: string): DurationReading | undefined {
  const lower = text.trim().toLowerCase();
  return lower.startsWith('p') ? readIso(lower) : readPlain(lower);
}

/** Reads a duration from a command line or a settings file, where a doubtful reading is an error. */
export function parseDuration(text: string): Result<Millis, string> {
  const reading = readDuration(text);
  if (reading === undefined) return fail(`"${text}" is not a duration; write ${durationExamples}`);
  const { ms, caveat } = reading;
  return caveat === undefined ? ok(ms) : fail(`"${text}" is not a valid duration: ${caveat.reason}; ${caveat.advice}`);
}

function readPlain(text: string): DurationReading | undefined {
  const [, whole, fraction = '', word = '', rest = ''] = plain.exec(text) ?? [];
  const unit = units.find(({ prefix }) => prefix.test(word));
  if (whole === undefined || unit === undefined || (word === '' && rest !== '')) return undefined;
  const ms = bounded(Number(whole) * unit.ms);
  if (!unit.spelling.test(word)) {
    const caveat = { kind: 'unit', reason: `"${word}" is not a unit`, advice: 'use ms, s, min, h or d' } as const;
    return { ms, caveat };
  }
  const writtenMs = bounded(Math.round(Number(whole + fraction) * unit.ms));
  if (rest !== '') {
    const remainder = rest.length <= 32 ? readPlain(rest.trim()) : undefined;
    const advice =
      remainder === undefined || remainder.caveat !== undefined
        ? 'use one number and one unit'
        : `write ${formatDuration(writtenMs + remainder.ms)}`;
    return { ms, caveat: { kind: 'truncated', reason: 'nothing may follow the unit', advice } };
  }
  if (!/[1-9]/.test(fraction)) return { ms };
  const advice = `write ${formatDuration(writtenMs)}`;
  return { ms, caveat: { kind: 'truncated', reason: 'fractions are not supported', advice } };
}

function readIso(text: string): DurationReading | undefined {
  const fields = (iso.exec(text) ?? isoWithoutT.exec(text))?.slice(1).map((field) => Number(field ?? 0));
  if (fields === undefined || !/\d/.test(text)) return undefined;
  const ms = bounded(fields.reduce((sum, count, index) => sum + count * (isoFieldsMs[index] ?? 0), 0));
  const months = fields[1] ?? 0;
  if (months === 0) return { ms };
  const advice = `write PT${months}M for minutes, or P${months * 30}D`;
  return { ms, caveat: { kind: 'unit', reason: 'M means months unless it follows a T', advice } };
}

/** The shortest exact form: `90s`, `5min`, `250ms`. */
export function formatDuration(duration: number): string {
  if (duration % 1000 !== 0) return `${duration}ms`;
  if (duration === 0 || duration % 60_000 !== 0) return `${duration / 1000}s`;
  return duration % 3_600_000 === 0 ? `${duration / 3_600_000}h` : `${duration / 60_000}min`;
}
