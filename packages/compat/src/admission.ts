/** Prints the warnings of admission control on standard error. */
import { formatDiagnostic } from '@systole/kernel';
import type { Finding } from '@systole/api';
import type { CommandContext, CommandOutput } from './call/command-context.ts';

/** Runs a command with a `request` function that collects the warnings. */
export async function withAdmissionWarnings(
  request: CommandContext['request'],
  run: (request: CommandContext['request']) => Promise<CommandOutput>,
): Promise<CommandOutput> {
  const warnings: Finding[] = [];
  const output = await run(async (nodeRequest) => {
    const answer = await request(nodeRequest);
    if (answer.ok)
      warnings.push(...((answer.value as { readonly warnings?: readonly Finding[] } | undefined)?.warnings ?? []));
    return answer;
  });
  const lines = warnings.map(formatDiagnostic);
  return lines.length === 0 ? output : { ...output, errors: [...lines, ...output.errors] };
}
