/**
 * The entry point for Pacemaker's command-line tools. Each tool is a short shell script in `packages/ra/helpers` that sends its
 * command line to the daemon, or to `offline-command.ts` if it works on a file. Both run it here.
 */
import { fail, ok, type Result } from '@systole/kernel';
import { attrdUpdater } from './attributes/attrd-updater.ts';
import { crmAttribute, crmMaster, crmStandby } from './attributes/crm-attribute.ts';
import { crmFailcount } from './attributes/crm-failcount.ts';
import { type AgentCall, type CommandContext, type CommandOutput, exitCodes, failure } from './call/command-context.ts';
import { withNumericView } from './call/numeric-view.ts';
import { editCibFile } from './call/offline-cib.ts';
import type { Program } from './call/program.ts';
import { runProgram } from './call/run-program.ts';
import { cibadmin } from './cib/cibadmin.ts';
import { crmDiff } from './cib/patch.ts';
import { crmResource } from './resource/crm-resource.ts';
import { crmTicket } from './tickets.ts';
import { withConfiguredCopies } from './configured-copies.ts';
import { systoleCopies } from './copies.ts';
import { crmError } from './crm-error.ts';
import { crmNode } from './crm-node.ts';
import { crmadmin } from './crmadmin.ts';
import { cfgtool } from './corosync/cfgtool.ts';
import { cmapctl } from './corosync/cmapctl.ts';
import { quorumtool } from './corosync/quorumtool.ts';
import { iso8601 } from './iso8601.ts';
import { dlmTool } from './locks.ts';
import { crmMon } from './monitor/crm-mon.ts';
import { daemonMetadata } from './call/option-descriptions.ts';
import { crmRule } from './rule.ts';
import { crmSimulate } from './simulate/crm-simulate.ts';
import { stonithAdmin } from './stonith-admin.ts';
import { crmVerify } from './verify.ts';

export const programs: ReadonlyMap<string, Program> = new Map([
  ['attrd_updater', attrdUpdater],
  ['cibadmin', withNumericView(cibadmin)],
  ['crm_attribute', crmAttribute],
  ['crm_diff', crmDiff],
  ['crm_failcount', crmFailcount],
  ['crm_master', crmMaster],
  ['crm_resource', crmResource],
  ['crm_standby', crmStandby],
  ['crm_ticket', crmTicket],

  ['corosync-cfgtool', cfgtool],
  ['corosync-cmapctl', cmapctl],
  ['corosync-quorumtool', quorumtool],
  ['crm_error', crmError],
  ['crm_mon', crmMon],
  ['crm_node', crmNode],
  ['crm_rule', crmRule],
  ['crm_simulate', crmSimulate],
  ['crm_verify', crmVerify],
  ['crmadmin', crmadmin],
  ['dlm_tool', dlmTool],
  ['iso8601', iso8601],
  ['pacemaker-based', daemonMetadata],
  ['pacemaker-controld', daemonMetadata],
  ['pacemaker-fenced', daemonMetadata],
  ['pacemaker-schedulerd', daemonMetadata],
  ['stonith_admin', stonithAdmin],
  ['systole-copies', systoleCopies],
]);

export async function runAgentCommand(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  // A helper script puts these before the user's arguments.
  const [first, ...rest] = call.argv;
  if (first === '--edit-cib-text') {
    const [text = '', ...argv] = rest;
    return editCibFile(context, text, (file) => runAgentCommand({ ...call, argv }, file));
  }
  if (first === '--file-text') {
    const [path = '', text = '', ...argv] = rest;
    return runAgentCommand({ ...call, argv, files: new Map([...(call.files ?? []), [path, text]]) }, context);
  }
  const program = programs.get(call.program);
  if (program === undefined) return failure(exitCodes.unsupported, `the command ${call.program} is not supported`);
  return runProgram(program, call, withConfiguredCopies(call, context));
}

/** Decodes a helper script's request: the program, the calling resource and the arguments, as netstrings. */
export function readCall(body: Uint8Array): Result<AgentCall, string> {
  const texts: string[] = [];
  const decoder = new TextDecoder();
  let offset = 0;
  while (offset < body.length) {
    const colon = body.indexOf(0x3a, offset);
    const digits = colon === -1 ? '' : decoder.decode(body.subarray(offset, colon));
    const end = colon + 1 + Number(digits);
    if (!/^\d{1,9}$/.test(digits) || body[end] !== 0x2c) return fail(`no netstring at byte ${offset}`);
    texts.push(decoder.decode(body.subarray(colon + 1, end)));
    offset = end + 1;
  }
  const [program, instance = '', ...argv] = texts;
  return program === undefined ? fail('the request does not name a program') : ok({ program, instance, argv });
}

/**
 * Encodes the response for a helper script. The first letter of each line gives its meaning: `r` a file to send, `w` the file for
 * standard output, `e` standard error, `o` standard output, `c` the CIB file, `f` the name of a file to write
 * and `F` its content, `x` the exit status.
 */
export function encodeOutput({
  code,
  out,
  errors,
  files = {},
  writes,
  destination,
  wantedFile,
}: CommandOutput): string {
  const lines = (mark: string, ...texts: readonly (string | undefined)[]): readonly string[] =>
    texts.flatMap((text) => text?.split('\n') ?? []).map((line) => `${mark} ${line}`);
  return `${[
    ...lines('r', wantedFile),
    ...lines('w', destination),
    ...errors.flatMap((text) => lines('e', text)),
    ...out.flatMap((text) => lines('o', text)),
    ...lines('c', files.cib?.trimEnd()),
    ...[...(writes ?? [])].flatMap(([path, content]) => [...lines('f', path), ...lines('F', content.trimEnd())]),
    `x ${code}`,
  ].join('\n')}\n`;
}
