/** What one daemon remembers between the moves of a driven procedure. A new driver can continue without it. */
import type { Procedure, ServiceOrigin } from '@systole/cib';
import type { ErrorCode } from '@systole/kernel';
import { inputOf } from '../driven-record.ts';
import type { Situation } from '../driven-steps.ts';
import { advance, type Kinds, type Next, type Report } from './advance.ts';

/** A survey makes every member run programs. */
const requestEveryMs = 500;
/** Every step stores the origin in the history. */
const originCommandMax = 1000;

export class Driver {
  readonly #self: string;
  readonly #kinds: Kinds;
  #report: Report | undefined;
  /** Kept apart, because the action still needs its own report. */
  #forecast: Report | undefined;
  #forecastKey: string | undefined;
  #requestedAt = -Infinity;
  /** Since when each condition has held. */
  #since = new Map<string, number>();

  constructor(self: string, kinds: Kinds) {
    this.#self = self;
    this.#kinds = kinds;
  }

  /** Call it again only when the move has been made, and any result has been reported. The default run is the first procedure's. */
  next(situation: Situation, runId = situation.cib.status.procedure?.runId ?? ''): Next | undefined {
    const { now } = situation.present;
    const earlier = this.#since;
    this.#since = new Map();
    const lasted = (condition: string): number => {
      const since = earlier.get(condition) ?? now;
      this.#since.set(condition, since);
      return now - since;
    };
    const next = advance(situation, {
      kinds: this.#kinds,
      self: this.#self,
      runId,
      report: this.#report,
      forecast: this.#forecast,
      lasted,
    });
    if (next === undefined || !('request' in next)) return next;
    if (next.request.type === 'forecast') this.#forecastKey = next.key;
    const isRepeated = [this.#report?.key, this.#forecast?.key].includes(next.key);
    if (isRepeated && Math.abs(now - this.#requestedAt) < requestEveryMs) return undefined;
    this.#requestedAt = now;
    return next;
  }

  report(report: Report): void {
    if (report.key === this.#forecastKey) this.#forecast = report;
    else this.#report = report;
  }
}

/** The origin of the changes that the steps of a procedure make. */
export function stepOrigin(procedure: Procedure, kinds: Kinds): ServiceOrigin | undefined {
  // The input is dropped when the procedure ends.
  const input = inputOf(procedure);
  const subject = input === null ? undefined : kinds.subjectOf(procedure.kind, input);
  const run = { runId: procedure.runId, command: procedure.command.slice(0, originCommandMax) };
  return subject && { type: 'service', ...subject, run };
}

/** Whether a change that has failed in this way would fail again. Any other is decided again. */
export const isRefusal = (code: ErrorCode, details: Readonly<Record<string, unknown>> = {}): boolean =>
  code === 'invalid' || (code === 'refused' && details['reason'] !== 'busy');
