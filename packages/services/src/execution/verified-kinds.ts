/** The procedures as the daemons drive them: each that has a definition ends by comparing the result with it. */
import { reasonCodes } from '@systole/cib';
import { indented, sh } from '@systole/kernel';
import { done, type Step } from '@systole/procedures/driven-steps';
import type { Kinds } from '@systole/procedures/driven/advance';
import { describeDifference } from '../definition/differences.ts';
import { type Expected, type Expecting, unmetOptions } from '../planning/expected.ts';
import { kinds } from '../steps/kinds.ts';

/** A rollback would interrupt a service that works, and would not undo the edit that has caused the difference. */
const comparing = (expected: Expected): Step => ({
  text: `comparing ${expected.service} with its definition`,
  isVerdict: true,
  decide: ({ cib }) => {
    const unmet = unmetOptions(cib.configuration, expected).map(describeDifference);
    if (unmet.length === 0) return done;
    const { service } = expected;
    const cause = `${service} differs from its new definition, because it was edited while the change was applied:${indented(unmet)}\nNothing was rolled back. Check it with ${sh`systole service show ${service}`}, and repeat the command if necessary`;
    return { cause, code: 'conflict', reasonCode: reasonCodes.definitionDiffers };
  },
});

export const verifiedKinds: Kinds = {
  ...kinds,
  stepsOf: (kind, input, holder) => {
    const steps = kinds.stepsOf(kind, input, holder);
    const expected = steps && (input as Expecting | null)?.expected;
    return steps && expected ? [...steps, comparing(expected)] : steps;
  },
};
