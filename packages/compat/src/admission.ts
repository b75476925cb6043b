/** Connects Pacemaker's tools to admission control: `--force` is passed on, and warnings are printed on standard error. */
import type { Finding, Override } from '@systole/api';
import type { AgentCall, CommandContext, CommandOutput } from './call/command-context.ts';

/** Runs a command with a `request` function that does both. */
export async function withAdmission(
  call: AgentCall,
  request: CommandContext['request'],
  run: (request: CommandContext['request']) => Promise<CommandOutput>,
): Promise<CommandOutput> {
  const override = overrideOf(call);
  const warnings: Finding[] = [];
  const output = await run(async (asked) => {
    const answer = await request(asked.type === 'change' && override !== undefined ? { ...asked, override } : asked);
    if (answer.ok)
      warnings.push(...((answer.value as { readonly warnings?: readonly Finding[] } | undefined)?.warnings ?? []));
    return answer;
  });
  const lines = warnings.map(({ text, advice }) => `warning: ${text}\n  → ${advice}`);
  return lines.length === 0 ? output : { ...output, errors: [...lines, ...output.errors] };
}

/** `cibadmin --replace --force` is how a saved CIB is restored, so it counts as an import. */
function overrideOf({ program, argv }: AgentCall): Override | undefined {
  const has = (...flags: readonly string[]): boolean => argv.some((word) => flags.includes(word));
  if ((program !== 'cibadmin' && program !== 'crm_resource') || !has('--force', '-f')) return undefined;
  return program === 'cibadmin' && has('--replace', '-R') ? 'import' : 'force';
}
