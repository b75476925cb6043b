/** Formats the outcome of admission control as an error. */
import { formatDiagnostic, withAdvice } from '@systole/kernel';
import type { Admission } from './admit-change.ts';
import type { Violation } from './lint/violation.ts';

/** Maximum number of violations in one response; a loaded file can have thousands. */
const reportedMax = 20;

/** The first violations, and a count of the rest. */
export function limited(violations: readonly Violation[]): readonly Violation[] {
  if (violations.length <= reportedMax) return violations;
  const text = `and ${violations.length - reportedMax} more`;
  return [
    ...violations.slice(0, reportedMax),
    { code: 'findings.omitted', level: 'warning', text, advice: 'run systole verify to list them all' },
  ];
}

export interface Refusal {
  readonly code: Admission['code'];
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
}

/** Undefined if the change is admitted. Warnings are included, because one often explains an error. */
export function refusalOf({ errors, warnings, code, problems }: Admission): Refusal | undefined {
  if (errors.length === 0) return undefined;
  const findings = limited([...errors, ...warnings]);
  const lines = findings.map(
    // The caller labels the first line.
    (finding, index) => (index === 0 ? withAdvice : formatDiagnostic)(finding),
  );
  const canForce = errors.every(({ override }) => override === 'force');
  const outcome = `Nothing was changed.${canForce ? ' If this is intended, repeat the command with --force.' : ''}`;
  return {
    code,
    message: [...lines, outcome].join('\n'),
    details: { findings, ...(problems === undefined ? {} : { problems }) },
  };
}
