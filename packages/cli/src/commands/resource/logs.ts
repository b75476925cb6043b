/** `systole resource logs`: the recent output of a resource's services, from every node that has run them. */
import { logLinesDefault, logLinesMax } from '@systole/api';
import { printable, sh, SystoleError } from '@systole/kernel';
import { logOptions } from '../../options/resource-logs.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';

export async function showLogs(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, logOptions, { allowPositionals: true });
  const [resource, node, extra] = positionals;
  if (resource === undefined) throw new UsageError('resource logs: missing argument RESOURCE');
  if (extra !== undefined) throw new UsageError(`resource logs: unexpected argument "${extra}"`);
  const lines = Number(values.lines ?? logLinesDefault);
  if (!Number.isInteger(lines) || lines < 1 || lines > logLinesMax)
    throw new UsageError(`--lines: expected a number from 1 to ${logLinesMax}`);
  if (node !== undefined && !(await context.client.status()).nodes.some(({ name }) => name === node))
    throw new SystoleError('notFound', `there is no node "${node}"`);
  const all = await context.client.getResourceLogs({ resource, lines });
  const isWanted = (one: { readonly node: string }): boolean => (node ?? one.node) === one.node;
  const [logs, missing] = [all.logs.filter(isWanted), all.missing.filter(isWanted)];
  const sections = logs.map((log) =>
    [
      printable(`==> ${log.resource} on ${log.node}: ${log.source} <==`),
      ...(log.problem === undefined ? log.lines : [`cannot be read: ${log.problem}`]),
    ].join('\n'),
  );
  const nothing = `no output of ${resource} was found${node === undefined ? '' : ` on ${node}`}; for its agent's messages, run: ${sh`systole history resource ${resource}`}`;
  context.answer({ logs, missing }, sections.length === 0 ? nothing : sections.join('\n\n'));
  for (const one of missing) context.remark(`the logs of ${one.node} are missing: ${one.reason}`);
}
