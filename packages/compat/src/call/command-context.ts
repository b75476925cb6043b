/** What the commands of agents may ask of the node, and what they answer with. */
import type { StatusReport } from '@systole/api';
import type { AttributeSet, Cib, Pair, XmlOutput } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { Result } from '@systole/kernel';
import type { Change, ClusterState } from '@systole/pe';
import type { NodeRequest } from '@systole/node';
import type { Membership } from '@systole/status/membership';
import type { LocalAgents } from './local-agents.ts';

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
  /** Present if `cib` is a file (`CIB_file`): replaces its content. */
  readonly saveFile?: (cib: Cib) => CommandOutput;
  readonly agents?: LocalAgents;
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
  invalidArgument: 2,
  unsupported: 3,
  denied: 4,
  notInstalled: 5,
  usage: 64,
  unreadable: 65,
  noInput: 66,
  invalidConfiguration: 78,
  disconnected: 102,
  old: 103,
  noSuch: 105,
  unsafe: 107,
  exists: 108,
  multiple: 109,
  quorum: 110,
  timeout: 124,
} as const;

/** The user in a request of a command. Whoever forwards the request replaces it with the caller's real name. */
export const unnamedCaller = 'unknown';

export const success = (...out: readonly string[]): CommandOutput => ({ code: exitCodes.ok, out, errors: [] });
export const failure = (code: number, ...errors: readonly string[]): CommandOutput => ({ code, out: [], errors });

export const needsCluster = failure(
  exitCodes.unsupported,
  'this command works on the cluster, not on a file: unset CIB_file',
);

/** Refuses to guess which of several pairs is meant. `idOption` is the option that selects one. */
export const multipleMatches = (
  name: string,
  matches: readonly { readonly set: AttributeSet; readonly pair: Pair }[],
  idOption: string,
): CommandOutput =>
  failure(
    exitCodes.multiple,
    `${name} is set more than once; select one with ${idOption} or --set-name:`,
    ...matches.map(({ set, pair }) => `  value=${pair.value ?? ''} (id=${pair.id ?? ''}, set=${set.id ?? ''})`),
  );

/** As in Pacemaker, an existing pair is changed where it is, even if that does not always apply. */
export const ruleWarnings = (name: string, matches: readonly { readonly set: AttributeSet }[]): readonly string[] =>
  matches
    .filter(({ set }) => set.rule !== undefined)
    .map(({ set }) => `warning: ${name} is in the set ${set.id ?? ''}, which applies only while its rule is satisfied`);

/** The release of Pacemaker whose programs these are like. */
export const likeVersion = '2.1.5';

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
