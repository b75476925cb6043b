/**
 * The programs of Pacemaker that unmodified agents call, answered by the daemon. Each is a few lines of shell in
 * `packages/ra/helpers` that hand their command line over; what it means is decided here, where the CIB is.
 */
import type { Result } from '@systole/kernel';
import { type OptionTable, readNetstrings } from './call/arguments.ts';
import { cibadmin, cibOptions, crmDiff, diffOptions } from './cib.ts';
import {
  attrdUpdater,
  attributeOptions,
  crmAttribute,
  crmFailcount,
  crmMaster,
  crmStandby,
  failcountOptions,
  updaterOptions,
} from './attributes.ts';
import { cfgtool, cmapctl, configurationOptions, quorumOptions, quorumtool } from './corosync.ts';
import { adminOptions, crmadmin, crmError, crmNode, nodeOptions } from './cluster.ts';
import { editCibFile } from './call/offline-cib.ts';
import { crmSimulate, simulateOptions } from './simulate.ts';
import { stonithAdmin, stonithOptions } from './fencing.ts';
import { dlmTool, dlmToolOptions } from './locks.ts';
import { describeOptions } from './option-descriptions.ts';
import { crmTicket, ticketOptions } from './tickets.ts';
import { crmVerify, verifyOptions } from './verify.ts';
import {
  type AgentCall,
  failure,
  type CommandContext,
  exitCodes,
  likeVersion,
  success,
  type CommandOutput,
} from './call/command-context.ts';
import { crmMon, monOptions } from './monitor/crm-mon.ts';
import { crmResource, resourceOptions } from './resources.ts';

interface Program {
  readonly run: (call: AgentCall, context: CommandContext) => CommandOutput | Promise<CommandOutput>;
  /** Absent: it has none, or reads its arguments by itself. */
  readonly options?: OptionTable;
}

const programs: Readonly<Record<string, Program>> = {
  attrd_updater: { run: attrdUpdater, options: updaterOptions },
  cibadmin: { run: cibadmin, options: cibOptions },
  'corosync-cfgtool': { run: cfgtool, options: configurationOptions },
  'corosync-cmapctl': { run: cmapctl },
  'corosync-quorumtool': { run: quorumtool, options: quorumOptions },
  crm_attribute: { run: crmAttribute, options: attributeOptions },
  crm_diff: { run: crmDiff, options: diffOptions },
  crm_error: { run: crmError },
  crm_failcount: { run: crmFailcount, options: failcountOptions },
  crm_master: { run: crmMaster, options: attributeOptions },
  crm_mon: { run: crmMon, options: monOptions },
  crm_node: { run: crmNode, options: nodeOptions },
  crm_resource: { run: crmResource, options: resourceOptions },
  crm_simulate: { run: crmSimulate, options: simulateOptions },
  crm_standby: { run: crmStandby, options: attributeOptions },
  crm_ticket: { run: crmTicket, options: ticketOptions },
  crm_verify: { run: crmVerify, options: verifyOptions },
  crmadmin: { run: crmadmin, options: adminOptions },
  dlm_tool: { run: dlmTool, options: dlmToolOptions },
  'pacemaker-based': { run: describeOptions },
  'pacemaker-controld': { run: describeOptions },
  'pacemaker-fenced': { run: describeOptions },
  'pacemaker-schedulerd': { run: describeOptions },
  stonith_admin: { run: stonithAdmin, options: stonithOptions },
};

/** The options, a line each. Tools look here for what they may use. */
const helpOf = (name: string, options: OptionTable): readonly string[] => [
  `Usage: ${name} [OPTION...]`,
  ...Object.values(options)
    .filter(([, word]) => word !== '--cib-text') // between the helper programs and the daemon
    .map(
      ([kind, ...words]) => `  ${words.join(', ')}${kind === 'flag' ? '' : kind === 'value' ? ' VALUE' : '[=VALUE]'}`,
    ),
];

/** Reads a question as a helper program sends it: the program, the calling resource, the arguments. */
export function readCall(body: Uint8Array): Result<AgentCall, string> {
  const texts = readNetstrings(body);
  if (!texts.ok) return texts;
  const [program, instance = '', ...argv] = texts.value;
  if (program === undefined) return { ok: false, error: 'which program?' };
  return { ok: true, value: { program, instance, argv } };
}

export async function runAgentCommand(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const program = Object.hasOwn(programs, call.program) ? programs[call.program] : undefined;
  if (program === undefined) return failure(exitCodes.unsupported, `there is no ${call.program} here`);
  const [only = '', ...more] = call.argv;
  if (only === '--edit-cib-text') {
    const [text = '', ...argv] = more;
    return editCibFile(context, text, (file) => runAgentCommand({ ...call, argv }, file));
  }
  if (more.length === 0 && /^(?:--help|--help-all|-\?)$/.test(only) && program.options !== undefined) {
    return success(...helpOf(call.program, program.options));
  }
  // What they can do is judged by it; Corosync's have an option of their own.
  if (more.length === 0 && /^(?:--version|-\$)$/.test(only) && !call.program.startsWith('corosync')) {
    return success(`Pacemaker ${likeVersion}`);
  }
  return program.run(call, context);
}

/** The answer in the form that helper programs read: `o ` and `e ` lines, `c ` and `g ` for the files, then `x CODE`. */
export function encodeOutput({ code, out, errors, files = {} }: CommandOutput): string {
  const lines = (mark: string, texts: readonly string[]): readonly string[] =>
    texts.flatMap((text) => text.split('\n')).map((line) => `${mark} ${line}`);
  const file = (mark: string, xml?: string): readonly string[] => lines(mark, xml === undefined ? [] : [xml.trimEnd()]);
  const written = [...file('c', files.cib), ...file('g', files.graph)];
  return `${[...lines('e', errors), ...lines('o', out), ...written, `x ${code}`].join('\n')}\n`;
}
