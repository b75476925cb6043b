/** The results of one cluster. */
import type { VolumeTrio } from '../../lab/volume-trio.ts';

/** From the power cut. */
export interface Trial {
  readonly promotionMs: number;
  readonly outageMs: number;
}

export interface Trials {
  readonly cases: readonly (readonly [name: string, trials: readonly Trial[]])[];
  readonly writes: number;
  readonly lostWrites: number;
}

export async function trialsOf(trio: VolumeTrio, cases: Trials['cases']): Promise<Trials> {
  const writes = trio.successes.filter(({ page }) => page !== undefined).length;
  return { cases, writes, lostWrites: (await trio.lostWrites()).length };
}
