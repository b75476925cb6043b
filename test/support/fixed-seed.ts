/**
 * Property tests use the same cases in every run. Search for new cases with `TEST_SEED=$RANDOM npm test -- property`,
 * and add a regression test for each failure.
 */
import * as fc from 'fast-check';
import { seedOr } from './tier.ts';

fc.configureGlobal({ seed: seedOr(20_260_701) });
