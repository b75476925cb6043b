/** Builds the programs once before the tests that need root, so that they run what users run. `LAB_PROGRAMS` selects others. */
import process from 'node:process';
import { buildPrograms } from '../support/build.ts';

export async function setup(): Promise<void> {
  const built = await buildPrograms();
  process.env['LAB_PROGRAMS'] ??= built;
}
