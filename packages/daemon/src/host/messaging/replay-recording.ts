/** `systoled --replay RECORDING`: prints what messaging did, and runs it again where the recording is whole. */
import process from 'node:process';
import { SystoleError } from '@systole/kernel';
import { cryptoSeal } from '@systole/messaging';
import { replay } from '@systole/node';
import { readRecording } from './recordings.ts';

/** Answers with the exit code: 1 if messaging did something else this time. */
export function replayRecording(path: string): number {
  let lines: readonly string[];
  try {
    lines = readRecording(path);
  } catch (error) {
    throw new SystoleError('notFound', `${path} cannot be read: ${(error as Error).message}`, { cause: error });
  }
  const { isRun, steps, differsAt } = replay(lines, cryptoSeal.clusterTag, (text) => process.stdout.write(`${text}\n`));
  if (!isRun) return 0;
  process.stdout.write(
    differsAt === undefined
      ? `run again: ${steps} steps, all as they were\n`
      : `run again: step ${differsAt} of ${steps} was another one; is this the version that recorded it?\n`,
  );
  return differsAt === undefined ? 0 : 1;
}
