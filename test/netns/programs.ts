/**
 * Builds the programs once before the tests that need root, so that they run what users run. `LAB_PROGRAMS` selects
 * other programs. If it names this checkout's, they are not built again, because a concurrent run may be using them.
 */
import { join } from 'node:path';
import process from 'node:process';
import { buildPrograms } from '../support/build.ts';
import { root } from '../support/repository.ts';

export async function setup(): Promise<void> {
  if (process.env['LAB_PROGRAMS'] === join(root, 'dist', 'bin')) return;
  const built = await buildPrograms();
  process.env['LAB_PROGRAMS'] ??= built;
}
