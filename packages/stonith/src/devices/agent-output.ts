/** Picks the line of a fence agent's output that is shown in histories and on terminals, escaped and truncated. */
import { printable, type ProcessEnded } from '@systole/kernel';

type Output = Pick<ProcessEnded, 'stdout' | 'stderr'>;

const lineLengthMax = 500;

/** The fence-agents library prints this after every usage error. */
const usageHint = /Please use '-h' for usage/;

/** An error from the library's logger, which starts each line with a timestamp. */
const loggedError = /^(?:[\d:, -]+ )?ERROR: (.+)/;

const linesOf = ({ stdout, stderr }: Output): readonly (readonly string[])[] =>
  [stderr, stdout].map((stream) =>
    stream
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '' && !usageHint.test(line)),
  );

const shown = (line = ''): string => printable(line).slice(0, lineLengthMax);

export const lastLine = (output: Output): string =>
  shown(
    linesOf(output)
      .find((lines) => lines.length > 0)
      ?.at(-1),
  );

/** The first error that the agent logged, because later ones are its consequences. Otherwise the last line. */
export function causeOfFailure(output: Output): string {
  const errors = linesOf(output)
    .flat()
    .flatMap((line) => loggedError.exec(line)?.[1] ?? []);
  return errors.length > 0 ? shown(errors[0]) : lastLine(output);
}
