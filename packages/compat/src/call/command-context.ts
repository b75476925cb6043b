/** What the commands of agents may ask of the node, and what they answer with. */
import type { StatusReport } from '@systole/api';
import { type Cib, type Configuration, diff, writeXml, type XmlOutput } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { resultElement } from './result-xml.ts';
import type { Result } from '@systole/kernel';
import type { Change, ClusterState } from '@systole/pe';
import type { NodeRequest } from '@systole/node';
import type { Membership } from '@systole/status/membership';

export interface CommandContext {
  /** The node that is asked. */
  readonly self: string;
  /** Where that is a guest node or a replica: the member that it runs on. */
  readonly host?: string;
  /** As it is at the moment of reading. */
  readonly cib: Cib;
  readonly isQuorate: boolean;
  /** Set where the caller must not make the daemon work on a CIB of their own: there is no bound on what that costs. */
  readonly refusesFiles?: boolean;
  /** Reads a file of the caller; `-` is standard input. Absent in the daemon, which asks the helper script for the content. */
  readonly readFile?: (path: string) => Result<string, string>;
  /** For dates in rules. */
  readonly timeZone: string;
  /** The CIB is the cluster's present one; while the node starts it is what was left on its disk. */
  readonly isCurrent: boolean;
  /** Read from the CIB by the policy engine; costs a few milliseconds. */
  readonly status: () => StatusReport;
  readonly clusterState: () => ClusterState;
  /** Milliseconds since 1970. */
  readonly wall: number;
  /** For Corosync's programs; absent where a CIB in a file is asked. */
  readonly membership?: () => Membership;
  /** The last change of the configuration; absent where none is remembered, or the caller may not know. */
  readonly lastChange?: () => LastChange | undefined;
  /** What the policy engine would do now; costs as much as a decision. */
  readonly changes: () => readonly Change[];
  /** The unmasked CIB, for simulations on behalf of a remote node. It must not be shown to the caller. */
  readonly planningCib?: () => Cib;
  readonly request: (request: NodeRequest) => Promise<Answer>;
  /** Fulfilled when the cluster has nothing left to do, or with false after so long. */
  readonly untilIdle: (timeoutMs: number) => Promise<boolean>;
}

export interface LastChange {
  /** Seconds since 1970. */
  readonly at: number;
  readonly user: string;
  readonly command?: string;
}

/** A command as it was called. */
export interface AgentCall {
  readonly program: string;
  /** `OCF_RESOURCE_INSTANCE` of the caller; empty outside an agent. */
  readonly instance: string;
  readonly argv: readonly string[];
  /** The contents of the files that the helper script has sent, by path. */
  readonly files?: ReadonlyMap<string, string>;
}

export interface CommandOutput {
  readonly code: number;
  /** Lines without their ends. */
  readonly out: readonly string[];
  readonly errors: readonly string[];
  /** What `--output-as=xml` prints instead of `out`, inside `<pacemaker-result>`. */
  readonly xml?: readonly XmlOutput[];
  /** `out` is already complete in the requested format. */
  readonly isDocument?: true;
  /** The file that receives `out` (`--output-to`). */
  readonly destination?: string;
  /** Asks the helper script to repeat the call with the content of this file. */
  readonly wantedFile?: string;
  /** XML that the helper program writes into the files which its caller has named. */
  readonly files?: { readonly cib?: string };
  /** The content of files that the helper script writes for its caller, by path. */
  readonly writes?: ReadonlyMap<string, string>;
}

/** Exit codes of Pacemaker's programs that agents look at, by their meaning. */
export const exitCodes = {
  ok: 0,
  error: 1,
  unsupported: 3,
  denied: 4,
  usage: 64,
  unreadable: 65,
  noInput: 66,
  invalidConfiguration: 78,
  disconnected: 102,
  old: 103,
  noSuch: 105,
  unsafe: 107,
  exists: 108,
  quorum: 110,
  timeout: 124,
} as const;

/** The user in a request of a command. Whoever forwards the request replaces it with the caller's real name. */
export const unnamedCaller = 'unknown';

export const success = (...out: readonly string[]): CommandOutput => ({ code: exitCodes.ok, out, errors: [] });
export const failure = (code: number, ...errors: readonly string[]): CommandOutput => ({ code, out: [], errors });

/** The release of Pacemaker whose programs these are like. */
export const likeVersion = '2.1.5';

export function resultXml({ program, argv }: AgentCall, ...children: readonly XmlOutput[]): CommandOutput {
  const xml = writeXml(resultElement([program, ...argv].join(' '), children));
  return success(...xml.trimEnd().split('\n'));
}

/** An answer of the node as an exit code: 0, or the code that fits and the reason. */
export function outputOf(answer: Answer, ...out: readonly string[]): CommandOutput {
  if (answer.ok) return success(...out);
  // Refused by admission control; Pacemaker uses this code for an update that fails validation.
  if (answer.code === 'invalid' && answer.details?.['findings'] !== undefined)
    return failure(exitCodes.invalidConfiguration, answer.message);
  if (answer.code === 'permission') return failure(exitCodes.denied, answer.message);
  const code =
    answer.code === 'notFound'
      ? exitCodes.noSuch
      : answer.code === 'noQuorum'
        ? exitCodes.quorum
        : answer.code === 'timedOut'
          ? exitCodes.timeout
          : answer.code === 'invalid'
            ? exitCodes.usage
            : exitCodes.error;
  return failure(code, answer.message);
}

/** So often another change of the same place may have come first. */
const changeAttemptsMax = 5;

/** Changes the configuration on behalf of an agent. `edit` answers with a refusal, or with the configuration as it is to be. */
export const changeConfiguration = (
  context: CommandContext,
  command: string,
  edit: (configuration: Configuration) => Configuration | CommandOutput,
): Promise<CommandOutput> =>
  changeCib(context, command, (cib) => {
    const configuration = edit(cib.configuration);
    return 'code' in configuration ? configuration : { ...cib, configuration };
  });

/**
 * Changes the CIB on behalf of an agent. Agents write on several nodes at once and do not try again, some wait for ever
 * until they read what they wrote: where another was quicker the same is done to what is there now.
 */
export async function changeCib(
  context: CommandContext,
  command: string,
  edit: (cib: Cib) => Cib | CommandOutput,
): Promise<CommandOutput> {
  for (let attempt = 1; ; attempt++) {
    const { cib } = context;
    const after = edit(cib);
    if ('code' in after) return after;
    const answer = await context.request({ type: 'change', change: diff(cib, after), user: unnamedCaller, command });
    if (answer.ok || answer.code !== 'conflict' || attempt === changeAttemptsMax) return outputOf(answer);
  }
}
