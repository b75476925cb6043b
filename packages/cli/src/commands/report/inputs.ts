/** Collects the most recent policy engine inputs for `systole report`. Each file can be inspected and replayed. */
import { basename, join } from 'node:path';
import type { StoredInput } from '@systole/api';
import type { Context } from '../../shell/context.ts';
import { expectedFailure } from '../../shell/failure.ts';
import { savedInputsIn, type SavedInput } from '../history/policy-inputs.ts';
import { shareableCib } from './masking.ts';

/** Limits on the number and stored size of inputs: enough to find a cause, while keeping the archive small. */
const inputsMax = 50;
const bytesMax = 8 * 1024 * 1024;
/**
 * Time budget for all inputs; the rest are skipped. Each request takes 8 s if a member is not responding, and 1 s for a
 * huge CIB.
 */
const timeoutMs = 30_000;

/**
 * Writes each input into the directory of the node that stores it, newest first.
 * @returns descriptions of what is missing.
 */
export async function collectInputs(
  context: Context,
  write: (file: string, text: string) => void,
): Promise<readonly string[]> {
  const wanted = newest(savedInputsIn((await context.client.gather('inputs')).parts));
  const begin = performance.now();
  const lost: string[] = [];
  for (const [index, row] of wanted.entries()) {
    if (performance.now() - begin > timeoutMs) {
      lost.push(`inputs of ${wanted.length - index} transitions: timed out`);
      break;
    }
    context.terminal.progress(`input ${index + 1} of ${wanted.length}`);
    const problem = await collectInput(context, row, write);
    if (problem !== undefined) lost.push(`input of transition ${row.number} (${row.transition}): ${problem}`);
  }
  return lost;
}

function newest(rows: readonly SavedInput[]): readonly SavedInput[] {
  let bytes = 0;
  return rows
    .slice(-inputsMax)
    .toReversed()
    .filter((row) => (bytes += row.bytes) <= bytesMax);
}

async function collectInput(
  context: Context,
  { node, number, transition }: SavedInput,
  write: (file: string, text: string) => void,
): Promise<string | undefined> {
  try {
    const { parts } = await context.client.gatherInput(transition);
    const input = parts.find((part) => part.input !== undefined)?.input;
    if (input === undefined)
      return parts.find(({ problem }) => problem !== undefined)?.problem ?? `${node} did not send it`;
    const file = `transition-${number}-${basename(transition)}.json`;
    write(join(basename(node), 'policy-inputs', file), maskedInput(input));
    return undefined;
  } catch (error) {
    return expectedFailure(error).message;
  }
}

/** An input in which anything was masked is marked, because its parameter changes cannot all be detected. */
function maskedInput(input: StoredInput): string {
  const cib = shareableCib(input.cib);
  return JSON.stringify(JSON.stringify(cib) === JSON.stringify(input.cib) ? input : { isMasked: true, ...input, cib });
}
