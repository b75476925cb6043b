/** Runs the validations that admission control needs from Systole's own agents, and caches their verdicts. */
import type { ParameterChange } from '@systole/admission/lint/own-agents';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import {
  type AgentPlaces,
  type FirstExisting,
  type Validation,
  validationCommand,
  validationTimeoutMs,
  type Verdict,
  verdictOf,
} from '@systole/ra';

const prefix = 'admission/validate/';
const outputLimitBytes = 4096;

export class ParameterVerdicts {
  readonly #places: AgentPlaces;
  readonly #firstExisting: FirstExisting;
  /** By validation, as JSON. */
  readonly #verdicts = new Map<string, Verdict>();
  /** The validation of each running process. */
  readonly #running = new Map<string, string>();
  #started = 0;

  constructor(places: AgentPlaces, firstExisting: FirstExisting) {
    this.#places = places;
    this.#firstExisting = firstExisting;
  }

  of(validation: Validation): Verdict {
    return this.#verdicts.get(JSON.stringify(validation)) ?? { type: 'unknown' };
  }

  /** The validations without a verdict. The stored parameters matter only if the new ones are rejected. */
  missingFor({ now, earlier }: ParameterChange): readonly Validation[] {
    const needed = now.some((one) => this.of(one).type === 'rejected') ? [...now, ...earlier] : now;
    return needed.filter((one) => !this.#verdicts.has(JSON.stringify(one)));
  }

  /** The process for a validation, unless it is running. A missing agent has a warning of its own, and accepts anything. */
  wanted(validation: Validation): StartProcess | undefined {
    const key = JSON.stringify(validation);
    if ([...this.#running.values()].includes(key)) return undefined;
    const command = validationCommand(validation, this.#places, this.#firstExisting);
    if (command === undefined) return void this.#verdicts.set(key, { type: 'accepted' });
    const id = `${prefix}${(this.#started += 1)}`;
    this.#running.set(id, key);
    return { type: 'startProcess', id, ...command, timeoutMs: validationTimeoutMs, killAfterMs: 0, outputLimitBytes };
  }

  ended({ id, outcome, stderr }: ProcessEnded): void {
    const key = this.#running.get(id);
    this.#running.delete(id);
    if (key !== undefined)
      this.#verdicts.set(key, verdictOf(outcome.type === 'exited' ? outcome.code : undefined, stderr));
  }

  forget(): void {
    this.#verdicts.clear();
  }
}
