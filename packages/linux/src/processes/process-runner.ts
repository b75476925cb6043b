/**
 * Runs agents. Each leads its own process group, so that it can be killed together with its children, and inherits no
 * environment. Its output is read completely, but only a bounded part is kept.
 *
 * A run ends when the agent exits, not when its pipes close, because services that it starts often keep them open.
 * After a normal exit the rest of the group is left running, since it is the service. Closing its pipes would kill it
 * with SIGPIPE, so they are handed to a process that discards the output and survives a restart of the daemon.
 *
 * Timeouts do not depend on the agent's cooperation. If the agent or its children survive SIGKILL, the run is still
 * reported as ended, with their pids, and `gone` is called once they have exited.
 *
 * If the machine is out of processes or memory, the start is retried until the timeout, because a stop that fails gets
 * the node fenced.
 *
 * Most agents exit within milliseconds, so streams and crash records are created only for those that run longer.
 */
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { type Epoch, epoch, type KillProcess, type ProcessEnded, type StartProcess } from '@systole/kernel';
import { BoundedText } from './bounded-text.ts';
import { FailureDetails } from './failure-details.ts';
import { directOutcome, explainedOutcome, withoutBlocking } from './indirect-launch.ts';
import type { KilledProcess } from './killed-processes.ts';
import { type Launch, launchByFork, notStarted, type ProgramEnd } from './launch.ts';
import { endProtection } from './oom-protection.ts';
import { noteBegin, withMark } from './process-mark.ts';
import { Supervised } from './supervised.ts';

/** How long to wait after an exit for the last output on pipes that a background process holds open. */
const drainMs = 20;

/** An agent that runs longer than this counts as long-running. Its output is not streamed before then. */
const longRunningMs = 50;

/** Agents expect the sbin directories on PATH, and a locale that does not change the output of tools. */
const basicEnvironment = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' } as const;

/** Maximum number of stuck runs of one program. Without a limit, they would pile up on hung storage. */
export const stuckRunsMax = 16;

/** Errors of `fork` and `exec` that pass when other processes exit. */
const shortages: ReadonlySet<string> = new Set(['EAGAIN', 'ENOMEM', 'EMFILE', 'ENFILE', 'ETXTBSY']);
const retryMs = 200;

/** An output stream that is being read. */
interface OpenStream {
  readonly stream: Readable;
  readonly isClosed: Promise<void>;
  readonly handOver: () => boolean;
}

export class ProcessRunner {
  readonly #ended: (result: ProcessEnded) => void;
  readonly #pathBefore: string;
  readonly #launch: Launch;
  readonly #running = new Map<string, Supervised>();
  /** For each run that waits to be retried, a function that ends it instead. */
  readonly #retrying = new Map<string, () => void>();
  /** Called when a process has been created. */
  started: ((id: string, pid: number) => void) | undefined;
  /** Called once for each long-running agent. */
  lasts: ((id: string) => void) | undefined;
  /** Called before a run is reported as ended although these processes remain. */
  stuck: ((id: string, processes: readonly KilledProcess[]) => void) | undefined;
  /** Called when the processes of such a run have exited. */
  gone: ((id: string) => void) | undefined;
  /** The program of each stuck run, by the run's id. */
  readonly #stuckRuns = new Map<string, string>();
  #details: FailureDetails | undefined;

  /** `helpersFolder` has the Pacemaker-compatible programs that agents call. If given, it comes first on their PATH. */
  constructor(ended: (result: ProcessEnded) => void, helpersDirectory?: string, launch: Launch = launchByFork) {
    this.#launch = launch;
    this.#ended = ended;
    this.#pathBefore = helpersDirectory === undefined ? '' : `${helpersDirectory}:`;
  }

  /** The process id of a running agent. */
  pidOf(id: string): number | undefined {
    return this.#running.get(id)?.pid;
  }

  /** Stuck runs of a program count against those with the same `owner` only, so that resources can share an agent. */
  start(effect: StartProcess, owner = String(effect.mark ?? effect.secretsOf ?? '')): void {
    this.#attempt(effect, owner, epoch(Date.now()), performance.now());
  }

  #attempt(effect: StartProcess, owner: string, startedAt: Epoch, begin: number): void {
    const [program = ''] = effect.argv;
    const [path = '', ...rest] = withoutBlocking(effect.argv);
    const timeoutMs = Math.max(0, effect.timeoutMs - Math.floor(performance.now() - begin));
    const stdout = new BoundedText(effect.outputLimitBytes);
    const stderr = new BoundedText(effect.outputLimitBytes);

    const finish = (outcome: ProcessEnded['outcome'], stuckPids?: readonly number[]): void => {
      this.#running.delete(effect.id);
      const raw: ProcessEnded = {
        type: 'processEnded',
        id: effect.id,
        outcome,
        stdout: stdout.toString(),
        stderr: stderr.toString(),
        startedAt,
        durationMs: Math.round(performance.now() - begin),
        ...(stuckPids === undefined ? {} : { stuckPids }),
      };
      const result = {
        ...raw,
        outcome: path === program ? explainedOutcome(program, outcome) : directOutcome(program, raw),
      };
      if (effect.onFailure === undefined || result.outcome.type !== 'exited' || result.outcome.code === 0) {
        this.#ended(result);
        return;
      }
      this.#details ??= new FailureDetails((onEnded) => new ProcessRunner(onEnded, undefined, this.#launch));
      this.#details.add(result, effect, this.#ended);
    };

    let ended: (end: ProgramEnd) => void = () => undefined;
    const wanted = {
      path,
      arguments: rest,
      environment: {
        ...basicEnvironment,
        ...effect.environment,
        PATH: this.#pathBefore + (effect.environment['PATH'] ?? basicEnvironment.PATH),
      },
      hasInput: effect.stdin !== '',
    };
    const kind = `${program} ${owner}`;
    const child =
      [...this.#stuckRuns.values()].filter((each) => each === kind).length < stuckRunsMax
        ? withMark(effect.mark, () => this.#launch(wanted, (end) => ended(end)))
        : notStarted((end) => ended(end), 'EBUSY', `${stuckRunsMax} earlier runs of ${program} cannot be killed`);
    const { pid } = child;
    if (pid === undefined) {
      const retry = (): void => this.#attempt(effect, owner, startedAt, begin);
      ended = this.#retryAfterShortage(effect.id, timeoutMs > 2 * retryMs ? retry : undefined, finish);
      return;
    }

    endProtection(pid);
    noteBegin(effect.mark, pid);
    const outputs = [
      { output: child.stdout, text: stdout },
      { output: child.stderr, text: stderr },
    ];
    const listen = (which = outputs): readonly OpenStream[] =>
      which.flatMap(({ output, text }) => {
        if (output === undefined) return [];
        const stream = output.listen().on('data', (chunk: Buffer) => text.add(chunk));
        return [{ stream, isClosed: closed(stream), handOver: output.handOver }];
      });
    let streams = outputs.some(({ output }) => output?.take === undefined) ? listen() : undefined;
    const later = setTimeout(() => {
      streams ??= listen();
      this.lasts?.(effect.id);
    }, longRunningMs);
    child.stdin?.on('error', () => undefined); // an agent is not required to read its input
    child.stdin?.end(effect.stdin);

    /** Collects the remaining output and reports the run as ended. */
    const conclude = (outcome: ProcessEnded['outcome']): void => {
      clearTimeout(later);
      if (streams === undefined) {
        const open = outputs.filter(({ output, text }) => output?.take?.((chunk) => text.add(chunk)) === false);
        if (open.length === 0) {
          finish(outcome);
          return;
        }
        // The agent may have piped its output through a filter that has not finished writing.
        streams = listen(open);
      }
      const last = streams;
      let isReported = false;
      const report = (): void => {
        if (isReported) return;
        isReported = true;
        clearTimeout(drainTimer);
        finish(outcome);
        for (const open of last) discardOutput(open);
      };
      // In a busy daemon the timer can fire before the pipes are polled, so let pending I/O run first.
      const drainTimer = setTimeout(() => setImmediate(report), drainMs);
      void Promise.all(last.map(({ isClosed }) => isClosed)).then(report);
    };

    const supervised = new Supervised(
      pid,
      { ...effect, timeoutMs },
      {
        over: conclude,
        stuck: (outcome, processes) => {
          clearTimeout(later);
          this.#stuckRuns.set(effect.id, kind);
          this.stuck?.(effect.id, processes);
          finish(
            outcome,
            processes.map((each) => each.pid),
          );
          for (const open of streams ?? listen()) discardOutput(open);
        },
        gone: () => {
          this.#stuckRuns.delete(effect.id);
          this.gone?.(effect.id);
        },
      },
    );
    this.#running.set(effect.id, supervised);
    ended = (how) => supervised.exited(how);
    this.started?.(effect.id, pid);
  }

  /** Returns the function that takes the reason why a program has not started. */
  #retryAfterShortage(
    id: string,
    retry: (() => void) | undefined,
    finish: (end: ProgramEnd) => void,
  ): (end: ProgramEnd) => void {
    let isKilled = false;
    this.#retrying.set(id, () => (isKilled = true));
    return (end) => {
      this.#retrying.delete(id);
      if (retry === undefined || isKilled || end.type !== 'notStarted' || !shortages.has(end.code)) return finish(end);
      const timer = setTimeout(() => {
        this.#retrying.delete(id);
        retry();
      }, retryMs);
      this.#retrying.set(id, () => {
        this.#retrying.delete(id);
        clearTimeout(timer);
        queueMicrotask(() => finish(end));
      });
    };
  }

  /** Ends a run as its timeout would. */
  expire(id: string): void {
    this.#running.get(id)?.expire();
    this.#retrying.get(id)?.();
  }

  kill(effect: KillProcess): void {
    this.#running.get(effect.id)?.kill(effect.signal);
    this.#retrying.get(effect.id)?.();
  }
}

function closed(stream: Readable): Promise<void> {
  return new Promise((resolve) => {
    stream.once('close', () => resolve());
    stream.on('error', () => undefined); // keep what was read before the error
  });
}

/** Discards further output for as long as a service holds the pipe open, without keeping the daemon alive. */
function discardOutput({ stream, handOver }: OpenStream): void {
  if (stream.destroyed || handOver()) {
    stream.destroy();
    return;
  }
  // No process can be started, so the daemon reads the pipe itself.
  stream.removeAllListeners('data').resume();
  if (stream instanceof Socket) stream.unref();
}
