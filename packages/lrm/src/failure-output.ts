/** The end of a failed operation's output, which is sent to all members so that any node can show why a resource failed. */
import { withoutLoggedSecrets } from '@systole/cib';
import type { OperationEnded } from './contract.ts';

const linesMax = 12;
/** Longer lines keep their beginning, so that a secret is never separated from the name that identifies it. */
const lineLengthMax = 300;

/** The values of the resource's own secret parameters must already have been removed from `output`. */
export function failureOutputOf({ hasSucceeded, record, output }: OperationEnded): { readonly output?: string } {
  const isProbe = record.operation === 'monitor' && record.intervalMs === 0;
  if (hasSucceeded || isProbe) return {};
  const lines = output
    .split('\n')
    // The exit reason is reported separately.
    .filter((line) => line.trim() !== '' && !line.startsWith('ocf-exit-reason:'))
    .slice(-linesMax)
    .map((line) => withoutLoggedSecrets(line.slice(0, 2 * lineLengthMax).trimEnd()))
    .map((line) => (line.length > lineLengthMax ? `${line.slice(0, lineLengthMax).toWellFormed()}…` : line));
  return lines.length === 0 ? {} : { output: lines.join('\n') };
}
