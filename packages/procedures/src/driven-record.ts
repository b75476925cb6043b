/**
 * The stored form of a driven procedure: one whose steps the daemons execute, so that it is finished or rolled back whatever
 * happens to its command. The command only starts it and watches (`driven-command.ts`).
 */
import type { Procedure } from '@systole/cib';
import { withData } from './record.ts';

export interface Progress {
  /** The index of the current step. During a rollback, that of the step which has failed. */
  readonly position: number;
  /** An operator has asked for a rollback. The node of the current step begins it, once its task has ended. */
  readonly isCancelled?: true;
  readonly rollback?: { readonly cause: string; readonly undone: number };
  /** The procedure is over, and is kept only until its command has seen that. */
  readonly hasEnded?: true;
}

export function progressOf({ data }: Procedure): Progress | undefined {
  const text = data?.['progress'];
  return text === undefined ? undefined : (JSON.parse(text) as Progress);
}

export const withProgress = (procedure: Procedure, progress: Progress): Procedure =>
  withData(procedure, { progress: JSON.stringify(progress) });

export const isDriven = (procedure: Procedure | undefined): boolean => procedure?.data?.['progress'] !== undefined;

/** The input from which every node derives the same steps. */
export const inputOf = ({ data }: Procedure): unknown => JSON.parse(data?.['input'] ?? 'null');
