/**
 * Runs agents. Each is the leader of a process group of its own, so that it can be ended with all its children; it gets
 * only the environment it was given; its output is read to the end but only a bounded part is kept.
 *
 * A run is over when the agent has exited, not when its pipes are closed: services that an agent starts often keep
 * them open for as long as they run. What is readable then is taken. Survivors of the group are left alone after a normal
 * exit, since they are the service; and what they go on writing is read and dropped, since a closed pipe would end them
 * (SIGPIPE) at their next line.
 *
 * A deadline does not need the agent's cooperation. If it or its children survive SIGKILL, the run is reported as over all the
 * same, with their pids, and `gone` is called when they have exited.
 *
 * Most agents end within milliseconds. What only the others need is made when one has run for a while.
 */
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { epoch, type KillProcess, type ProcessEnded, type StartProcess } from '@systole/kernel';
import { BoundedText } from './bounded-text.ts';
import type { KilledProcess } from './killed-processes.ts';
import { type Launch, launchByFork, notStarted, type ProgramEnd } from './launch.ts';
import { endProtection } from './memory-killer.ts';
import { noteBegin, withMark } from './process-mark.ts';
import { Supervised } from './supervised.ts';

/** After an exit, so long the last output may take to arrive from pipes that a background process holds open. */
const drainMs = 20;

/** An agent that still runs after this is one that takes its time; until then nobody reads what it says. */
const whileMs = 50;

/** Agents expect the administrator's programs, and a locale that does not change what tools print. */
const basicEnvironment = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' } as const;

/** Maximum number of stuck runs of one program. Without a limit, they would pile up on hung storage. */
export const stuckRunsMax = 16;

/** A stream that is listened to. */
interface Heard {
  readonly stream: Readable;
  readonly isClosed: Promise<void>;
}

export class ProcessRunner {
  readonly #ended: (result: ProcessEnded) => void;
  readonly #pathBefore: string;
  readonly #launch: Launch;
  readonly #running = new Map<string, Supervised>();
  /** Called once for each agent that has run for a while. */
  lasts: ((id: string) => void) | undefined;
  /** Called before a run is reported as over although these processes remain. */
  stuck: ((id: string, processes: readonly KilledProcess[]) => void) | undefined;
  /** Called when the processes of such a run have exited. */
  gone: ((id: string) => void) | undefined;
  /** The program of each stuck run, by the run's id. */
  readonly #stuckRuns = new Map<string, string>();

  /** `helpersFolder`, if given, comes first on the agents' PATH: the helper programs that they call. */
  constructor(ended: (result: ProcessEnded) => void, helpersFolder?: string, launch: Launch = launchByFork) {
    this.#launch = launch;
    this.#ended = ended;
    this.#pathBefore = helpersFolder === undefined ? '' : `${helpersFolder}:`;
  }

  get runningCount(): number {
    return this.#running.size;
  }

  /** The process id of a running agent. */
  pidOf(id: string): number | undefined {
    return this.#running.get(id)?.pid;
  }

  start(effect: StartProcess): void {
    const [program = '', ...rest] = effect.argv;
    const startedAt = epoch(Date.now());
    const begin = performance.now();
    const stdout = new BoundedText(effect.outputLimitBytes);
    const stderr = new BoundedText(effect.outputLimitBytes);

    const finish = (outcome: ProcessEnded['outcome'], stuckPids?: readonly number[]): void => {
      this.#running.delete(effect.id);
      this.#ended({
        type: 'processEnded',
        id: effect.id,
        outcome,
        stdout: stdout.toString(),
        stderr: stderr.toString(),
        startedAt,
        durationMs: Math.round(performance.now() - begin),
        ...(stuckPids === undefined ? {} : { stuckPids }),
      });
    };

    let ended: (end: ProgramEnd) => void = () => undefined;
    const wanted = {
      path: program,
      arguments: rest,
      environment: {
        ...basicEnvironment,
        ...effect.environment,
        PATH: this.#pathBefore + (effect.environment['PATH'] ?? basicEnvironment.PATH),
      },
      isTold: effect.stdin !== '',
    };
    // Resources and fence devices that share an agent do not count against each other.
    const kind = `${program} ${effect.mark ?? effect.secretsOf ?? ''}`;
    const child =
      [...this.#stuckRuns.values()].filter((each) => each === kind).length < stuckRunsMax
        ? withMark(effect.mark, () => this.#launch(wanted, (end) => ended(end)))
        : notStarted((end) => ended(end), 'EBUSY', `${stuckRunsMax} earlier runs of ${program} cannot be killed`);
    const { pid } = child;
    if (pid === undefined) {
      ended = finish;
      return;
    }

    endProtection(pid);
    noteBegin(effect.mark, pid);
    const outputs = [
      { output: child.stdout, text: stdout },
      { output: child.stderr, text: stderr },
    ];
    const listen = (which = outputs): readonly Heard[] =>
      which.flatMap(({ output, text }) => {
        const stream = output?.listen().on('data', (chunk: Buffer) => text.add(chunk));
        return stream === undefined ? [] : [{ stream, isClosed: closed(stream) }];
      });
    let heard = outputs.some(({ output }) => output?.take === undefined) ? listen() : undefined;
    const later = setTimeout(() => {
      heard ??= listen();
      this.lasts?.(effect.id);
    }, whileMs);
    child.stdin?.on('error', () => undefined); // an agent need not read what it is told
    child.stdin?.end(effect.stdin);

    /** Reports the run as over, with the output that is left. */
    const conclude = (outcome: ProcessEnded['outcome']): void => {
      clearTimeout(later);
      if (heard === undefined) {
        const open = outputs.filter(({ output, text }) => output?.take?.((chunk) => text.add(chunk)) === false);
        if (open.length === 0) {
          finish(outcome);
          return;
        }
        // A filter that the agent has put behind its output may still have its last words.
        heard = listen(open);
      }
      const last = heard;
      let isTold = false;
      const tell = (): void => {
        if (isTold) return;
        isTold = true;
        clearTimeout(patience);
        finish(outcome);
        for (const { stream } of last) dropRest(stream);
      };
      // A daemon that was kept busy finds the timer over before it has looked at the pipes: they come first.
      const patience = setTimeout(() => setImmediate(tell), drainMs);
      void Promise.all(last.map(({ isClosed }) => isClosed)).then(tell);
    };

    const supervised = new Supervised(pid, effect, {
      over: conclude,
      stuck: (outcome, processes) => {
        clearTimeout(later);
        this.#stuckRuns.set(effect.id, kind);
        this.stuck?.(effect.id, processes);
        finish(
          outcome,
          processes.map((each) => each.pid),
        );
        for (const { stream } of heard ?? listen()) dropRest(stream);
      },
      gone: () => {
        this.#stuckRuns.delete(effect.id);
        this.gone?.(effect.id);
      },
    });
    this.#running.set(effect.id, supervised);
    ended = (how) => supervised.exited(how);
  }

  kill(effect: KillProcess): void {
    this.#running.get(effect.id)?.kill(effect.signal);
  }
}

function closed(stream: Readable): Promise<void> {
  return new Promise((resolve) => {
    stream.once('close', () => resolve());
    stream.on('error', () => undefined); // what was read until then is what there is
  });
}

/** For as long as a service holds the other end, or this daemon runs, which is not kept running by it. */
function dropRest(stream: Readable): void {
  stream.removeAllListeners('data').resume();
  if (stream instanceof Socket) stream.unref();
}
