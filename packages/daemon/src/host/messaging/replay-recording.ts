/** `systoled --replay RECORDING`: prints what messaging did, and runs it again if the recording is complete. */
import process from 'node:process';
import { withErrorContext } from '@systole/kernel';
import { cryptoSeal } from '@systole/messaging';
import { replay } from '@systole/node';
import { readRecording } from './recordings.ts';

/** Returns the exit code: 1 if the replay differs from the recording. */
export function replayRecording(path: string): number {
  const lines = withErrorContext('notFound', `${path} cannot be read`, () => readRecording(path));
  const { isRun, steps, differsAt } = replay(lines, cryptoSeal.clusterTag, (text) => process.stdout.write(`${text}\n`));
  if (!isRun) return 0;
  process.stdout.write(
    differsAt === undefined
      ? `replayed ${steps} steps, all identical to the recording\n`
      : `replay differs at step ${differsAt} of ${steps}; was the recording made by a different version?\n`,
  );
  return differsAt === undefined ? 0 : 1;
}
