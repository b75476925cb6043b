/** Colocation weights, computed as single-precision fractions to match Pacemaker's results. */
import { INFINITY } from '@systole/cib';

/** A colocation's score as a fraction of INFINITY. */
export const factorOf = (score: number): number => Math.fround(score / INFINITY);

/** The weight after following one more colocation. */
export const weakerFactor = (factor: number, score: number): number =>
  Math.fround(Math.fround(factor * score) / INFINITY);
