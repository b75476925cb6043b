/**
 * Property tests use the same cases in every run, so that a failure is caused by the change under test. Search for new
 * cases with `SYSTOLE_PROPERTY_SEED=$RANDOM npm test -- property`, and add a regression test for each failure.
 */
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['SYSTOLE_PROPERTY_SEED'] ?? 20_260_701) });
