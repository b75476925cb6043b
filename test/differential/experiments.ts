/** Captures the policy inputs of the oracle's experiments, whose configurations have every kind of order. */
import { generateExperiment } from '../oracle/generate.ts';
import { tryExperiment } from '../oracle/trial.ts';
import type { Engine } from '../support/released-engine.ts';
import type { Situation } from './compare.ts';

export function experimentSituations(seed: number, engine: Engine): readonly Situation[] {
  const situations: Situation[] = [];
  tryExperiment(engine, generateExperiment(seed), {
    onPlan: ({ scenario }) => situations.push({ cib: scenario.cib, now: scenario.now }),
  });
  return situations;
}
