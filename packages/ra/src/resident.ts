/**
 * Defines the agents that run as function calls in the resident process, `systole-agents`. A call has the inputs and
 * outputs of a program, so that one function serves both the daemon and the agent's command line.
 */
import type { ProcessEnded, StartProcess } from '@systole/kernel';

export interface RunOptions {
  /** Added to the call's environment. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  /** After this time, the program's process group is killed. Without it, only the operation's timeout applies. */
  readonly timeoutMs?: number;
  /** With a timeout: the process group is also killed when the program exits. */
  readonly killsChildren?: boolean;
}

export type ProgramResult = Pick<ProcessEnded, 'outcome' | 'stdout' | 'stderr' | 'stuckPids'>;

export interface AgentCall {
  /** The command-line arguments. The first is the action. */
  readonly args: readonly string[];
  /** The operation's environment. `process.env` is not the operation's. */
  readonly environment: Readonly<Record<string, string>>;
  /** `OCF_RESKEY_*` without the prefix, and without the meta attributes. */
  readonly parameters: Readonly<Record<string, string>>;
  /** `OCF_RESKEY_CRM_meta_*` without the prefix. */
  readonly meta: Readonly<Record<string, string>>;
  /** Reads standard input. */
  readonly input: () => string;
  /** Aborted when the operation times out or is cancelled. The function must then change nothing more, and settle. */
  readonly signal: AbortSignal;
  /** What is left of the operation's timeout. Infinite on a command line that sets none. */
  readonly remainingMs: () => number;
  /** Runs a program, which is looked up in the call's `PATH`. Rejects only when the call is aborted. */
  readonly run: (argv: readonly string[], options?: RunOptions) => Promise<ProgramResult>;
  /** Writes a line to the operation's standard error. */
  readonly log: (line: string) => void;
}

export interface AgentAnswer {
  /** The exit code. */
  readonly code: number;
  /** The exit reason. */
  readonly reason?: string;
  /** Standard output. */
  readonly output?: string;
}

export type ResidentAgent = (call: AgentCall) => Promise<AgentAnswer>;

interface ResidentProgram {
  /** The agent's command-line entry point, relative to this package. */
  readonly program: string;
  /** The actions that are function calls. The others run the program. By default, all are calls. */
  readonly actions?: readonly string[];
}

/** `../resident/agents.ts` has the function for each name. */
export const residentPrograms = {
  'check-nfs': { program: 'checks/bin/check-nfs' },
  command: { program: 'agents/command/command', actions: ['start', 'monitor'] },
  'health-check': { program: 'drivers/health-check' },
  'init-script': { program: 'drivers/init-script' },
  mariadb: {
    program: 'agents/mariadb/mariadb',
    actions: ['start', 'stop', 'monitor', 'promote', 'demote', 'notify', 'validate-all', 'reload-agent'],
  },
  redis: {
    program: 'agents/redis/redis',
    actions: ['start', 'stop', 'monitor', 'promote', 'demote', 'notify', 'validate-all', 'reload-agent'],
  },
  'systemd-unit': { program: 'drivers/systemd-unit' },
  // A stop must not wait for the resident process.
  vip: {
    program: 'agents/vip/vip',
    actions: ['start', 'monitor', 'status', 'validate-all', 'reload-agent', 'migrate_to', 'migrate_from'],
  },
} as const satisfies Readonly<Record<string, ResidentProgram>>;

export type ResidentName = keyof typeof residentPrograms;

const entries = Object.entries(residentPrograms) as readonly (readonly [ResidentName, ResidentProgram])[];

/** The resident agent that performs a command, if there is one. `directory` is where this package is installed. */
export const residentFor = ([path, action = '']: readonly string[], directory: string): ResidentName | undefined =>
  entries.find(
    ([, { program, actions }]) => path === `${directory}/${program}` && actions?.includes(action) !== false,
  )?.[0];

/** The messages from the daemon to the resident process, one line of JSON each. `call` numbers the calls. */
export type ResidentRequest =
  | { readonly type: 'ping' }
  | ({ readonly type: 'call'; readonly call: number; readonly name: ResidentName; readonly timeoutMs: number } & Pick<
      StartProcess,
      'environment' | 'stdin'
    > &
      Pick<AgentCall, 'args'>)
  | { readonly type: 'abort'; readonly call: number }
  | { readonly type: 'programEnded'; readonly call: number; readonly program: number; readonly result: ProgramResult };

/** The messages in the other direction. Every call gets one `answer`, also after it was aborted. */
export type ResidentReply =
  | { readonly type: 'pong' }
  | { readonly type: 'log'; readonly call: number; readonly line: string }
  | ({
      readonly type: 'run';
      readonly call: number;
      readonly program: number;
      readonly argv: readonly string[];
    } & RunOptions)
  | ({ readonly type: 'answer'; readonly call: number } & AgentAnswer);

/** Returns a function that takes a stream's text in pieces, and passes each complete message to `receive`. */
export function messageReader(receive: (message: unknown) => void): (text: string) => void {
  let rest = '';
  return (text) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) receive(JSON.parse(line));
  };
}

/** The line on standard error that carries an answer's exit reason. */
export const reasonLine = ({ reason }: AgentAnswer): string =>
  reason === undefined ? '' : `ocf-exit-reason:${reason}\n`;
