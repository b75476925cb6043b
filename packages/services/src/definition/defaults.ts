/** The defaults of one program that follow from what the nodes have installed. */
import type { Program } from '@systole/diagnostics/findings/programs';
import { defined } from '@systole/kernel';
import { standbyChecks } from '../recipes/recipes.ts';
import { comparedFiles } from './compared-files.ts';
import type { SurveyedNode } from './preflight.ts';

/** The cluster's timeout must expire after the unit's own. */
export const unitMarginMs = 10_000;
/** systemd's default of 90 s, and the margin. */
export const defaultTimeoutMs = 100_000;
/** A database asks for a far longer timeout so that it is never killed. That is no estimate of how long it takes. */
const unitTimeoutMaxMs = 900_000;

export interface Defaults {
  /** The timeouts of the operations in milliseconds, if they are not `defaultTimeoutMs`. */
  readonly start?: number;
  readonly stop?: number;
  /** The files that the standbys compare, and those among them that may differ, separated by spaces. */
  readonly files?: string;
  readonly excluded?: string;
}

/** The files and the configuration test of a well-known server. */
export const knownChecks = (program: Program | undefined): ReturnType<typeof standbyChecks.get> =>
  program?.kind === 'unit' ? standbyChecks.get(program.value.replace(/\.service$/, '')) : undefined;

export function surveyedDefaults(program: Program | undefined, nodes: readonly SurveyedNode[]): Defaults {
  const timeout = (key: 'startTimeoutMs' | 'stopTimeoutMs'): number | undefined => {
    const asked = Math.min(Math.max(0, ...nodes.map(({ installation }) => installation[key] ?? 0)), unitTimeoutMaxMs);
    return asked + unitMarginMs > defaultTimeoutMs ? Math.ceil((asked + unitMarginMs) / 1000) * 1000 : undefined;
  };
  const { compared, excluded } = comparedFiles(knownChecks(program) === undefined ? nodes : []);
  return defined({
    start: timeout('startTimeoutMs'),
    stop: timeout('stopTimeoutMs'),
    files: compared.join(' ') || undefined,
    excluded: excluded.join(' ') || undefined,
  });
}
