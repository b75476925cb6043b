/** A stored or imported configuration that admission control would not accept as a change. */
import type { StatusFinding } from '@systole/api';
import type { FindingFacts } from './facts.ts';

/** Maximum number of violations that the status lists; `verify` lists all. */
const listedMax = 5;

/** Only warnings, because the cluster runs as it did before these rules existed. */
export function configurationFindings({ violations = [], cibSize }: FindingFacts): readonly StatusFinding[] {
  const more = violations.length - listedMax;
  const invalid = violations
    .slice(0, listedMax)
    .map(({ text, advice }) => ({ text: `invalid configuration: ${text}`, advice }));
  if (more > 0) invalid.push({ text: `${more} more configuration errors`, advice: 'systole verify' });
  const rest = { level: 'warning', about: {}, cures: [] } as const;
  return [
    ...invalid.map((one) => ({ ...rest, code: 'configuration.invalid', ...one })),
    ...(cibSize === undefined
      ? []
      : [{ ...rest, code: 'configuration.size', text: cibSize.text, advice: cibSize.advice }]),
  ];
}
