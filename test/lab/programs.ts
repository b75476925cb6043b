/** Which of Systole's programs a lab runs. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/repository.ts';

/** The directory in `LAB_PROGRAMS`, or else that of the checkout, whose programs run the sources and take seconds to start. */
export const labPrograms = (): string => process.env['LAB_PROGRAMS'] ?? join(root, 'node_modules', '.bin');

export const labProgram = (name: string): string => join(labPrograms(), name);

/** The Pacemaker-compatible commands of the same build. Those of the checkout load the sources for every operation on a file. */
export function labHelpers(): string {
  const built = join(labPrograms(), '..', 'packages', 'ra', 'helpers');
  return existsSync(built) ? built : join(root, 'packages', 'ra', 'helpers');
}
