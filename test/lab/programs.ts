/** Which of Systole's programs a lab runs. */
import { join } from 'node:path';
import { root } from '../support/repository.ts';

/** The directory in `LAB_PROGRAMS`, or else that of the checkout, whose programs run the sources and take seconds to start. */
export const labPrograms = (): string => process.env['LAB_PROGRAMS'] ?? join(root, 'node_modules', '.bin');

export const labProgram = (name: string): string => join(labPrograms(), name);
