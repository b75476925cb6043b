/** The interface that every subsystem implements, and the services that a host must provide to run one. */
import type { Epoch, Instant } from './brand.ts';

/** A pure state machine within a node. It consumes one input at a time and returns the effects to execute. */
export interface Subsystem<Input, Effect> {
  /** Never blocks, performs no I/O and never throws on bad input. The host must execute the effects in order. */
  step(input: Input, now: Instant): readonly Effect[];
}

/** A source of randomness, seeded in tests and in the simulator. */
export interface Random {
  /** Returns an integer in [0, `below`). `below` must be between 1 and 2^32. */
  integer(below: number): number;
  /** Returns `length` random bytes. */
  bytes(length: number): Uint8Array;
}

/** Starts a timer, replacing any running timer with the same id. On expiry the subsystem receives `TimerExpired`. */
export interface StartTimer {
  readonly type: 'startTimer';
  readonly id: string;
  readonly delayMs: number;
}

/** Cancels a timer. Unknown ids are ignored. */
export interface StopTimer {
  readonly type: 'stopTimer';
  readonly id: string;
}

export interface TimerExpired {
  readonly type: 'timerExpired';
  readonly id: string;
}

/** Asks the host to run a program in its own process group. */
export interface StartProcess {
  readonly type: 'startProcess';
  /** Chosen by the subsystem, and unique while the process exists. Returned in `ProcessEnded`. */
  readonly id: string;
  /** The program's path, then its arguments. No shell is involved. */
  readonly argv: readonly string[];
  /** The complete environment. Nothing is inherited, except that the host may add to PATH. */
  readonly environment: Readonly<Record<string, string>>;
  /** Written to standard input, which is then closed. If empty, standard input is /dev/null. */
  readonly stdin: string;
  /** After this long the process group receives SIGTERM, followed by SIGKILL `killAfterMs` later. */
  readonly timeoutMs: number;
  readonly killAfterMs: number;
  /** On timeout, kill only the program itself and leave its children for an operator to inspect. */
  readonly sparesChildren?: boolean;
  /** When the program exits, kill what is left of its process group. */
  readonly killsChildren?: boolean;
  /** The first and last this many bytes of each output stream are kept. The rest is read and discarded. */
  readonly outputLimitBytes: number;
  /** A positive number that tags the process and its descendants, so that they can be identified later. */
  readonly mark?: number;
  /** Run as the cluster's unprivileged user instead of with the daemon's privileges. */
  readonly isUnprivileged?: true;
  /** The resource whose secrets the host substitutes for `lrm://` placeholders in `stdin` and `environment`. */
  readonly secretsOf?: string;
  /** A command that the host runs if the process exits with a non-zero code. Its output is appended to that of the process. */
  readonly onFailure?: readonly string[];
  /** If the process fails, the host masks the secrets of this environment in its output. */
  readonly environmentOf?: EnvironmentSource;
  /** The operation that an agent runs, unless it is recurring. The host may prepare the node for it first. */
  readonly action?: { readonly resource: string; readonly operation: string };
}

/** Where a service gets environment variables that are not in the cluster's configuration. */
export type EnvironmentSource = { readonly file: string } | { readonly unit: string };

/** Asks the host to signal a process's whole group. Unknown ids are ignored. */
export interface KillProcess {
  readonly type: 'killProcess';
  readonly id: string;
  readonly signal: 'SIGTERM' | 'SIGKILL';
}

export interface ProcessEnded {
  readonly type: 'processEnded';
  readonly id: string;
  readonly outcome:
    | { readonly type: 'exited'; readonly code: number }
    | { readonly type: 'signalled'; readonly signal: string }
    | { readonly type: 'timedOut' }
    /** The program could not be started: ENOENT, EACCES, … */
    | { readonly type: 'notStarted'; readonly code: string; readonly message: string };
  readonly stdout: string;
  readonly stderr: string;
  /** Wall-clock start time, for the history. */
  readonly startedAt: Epoch;
  readonly durationMs: number;
  /**
   * Processes (the program or its children) that survived being killed, usually in uninterruptible sleep. The outcome
   * is final; a `ProcessGone` follows if they ever exit.
   */
  readonly stuckPids?: readonly number[];
}

/** The last of the processes that a `ProcessEnded` listed as stuck has exited. */
export interface ProcessGone {
  readonly type: 'processGone';
  readonly id: string;
}

/** Returns a clause about stuck processes to append to a message, or an empty string if there are none. */
export const describeStuck = ({ stuckPids }: Pick<ProcessEnded, 'stuckPids'>): string =>
  stuckPids === undefined
    ? ''
    : `; ${stuckPids.length === 1 ? 'process' : 'processes'} ${stuckPids.join(', ')} cannot be killed (uninterruptible sleep: check storage)`;

/** A message for the log. */
export interface Report {
  readonly type: 'report';
  readonly level: 'error' | 'warn' | 'info' | 'debug';
  /** A stable event name on which scripts rely: `node.lost`, `dc.elected`, `resource.failed`, … */
  readonly event: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}
