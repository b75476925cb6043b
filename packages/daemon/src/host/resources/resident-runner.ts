/**
 * Runs operations as calls in the resident process, and reports them as if they had been processes. Timeouts are enforced
 * here, and the programs of a call are children of the daemon, so neither depends on that process.
 *
 * A fault of the process is never the result of an operation. The operation's programs are killed, and it is repeated.
 */
import { type Epoch, epoch, type KillProcess, type ProcessEnded, type StartProcess } from '@systole/kernel';
import { reasonLine, type ResidentName, residentFor, type ResidentReply } from '@systole/ra';
import { BoundedText } from '@systole/linux/processes/bounded-text';
import type { ProcessRunner } from '@systole/linux/processes/process-runner';
import { RunningTimeout } from '@systole/linux/system/running-timeout';
import type { ResidentEvents, ResidentProcess } from './resident-process.ts';

/** An operation that was interrupted this often may be the cause. It then runs as a process of its own. */
const interruptionsMax = 2;
/** A repeated start or stop gets the rest of its timeout, but at least this much, which covers the time lost to a hang. */
const repeatMinMs = 10_000;
/** The timeout of a program that ends with its operation. */
const unlimitedMs = 2 ** 31 - 1;
/** The variables that affect the process as a whole. They come from the node's settings, so all operations share them. */
const processVariables = /^(?:PATH|SYSTOLE_NODE|NODE_\w+|SSL_CERT_\w+|OPENSSL_\w+|RES_OPTIONS|LOCALDOMAIN|TZ)$/u;

type Outcome = ProcessEnded['outcome'];
type Process = Pick<ResidentProcess, 'isReady' | 'send' | 'kill' | 'close'>;

interface ResidentRunnerParts {
  /** Where the `ra` package is installed. */
  readonly directory: string;
  readonly openProcess: (environment: StartProcess['environment'], events: ResidentEvents) => Process;
  readonly start: (effect: StartProcess, changesResource: boolean, owner?: string) => void;
  readonly programs: Pick<ProcessRunner, 'kill' | 'expire'>;
  readonly ended: (result: ProcessEnded) => void;
  readonly gone: (id: string) => void;
}

/** One attempt at an operation. */
interface Call {
  readonly number: number;
  readonly effect: StartProcess;
  readonly name: ResidentName;
  readonly changesResource: boolean;
  readonly startedAt: Epoch;
  readonly begin: number;
  readonly interruptions: number;
  readonly timeoutMs: number;
  readonly timer: RunningTimeout;
  /** The ids of its running programs. */
  readonly programs: Set<string>;
  /** The processes of its programs that could not be killed, by the program's id. */
  readonly stuck: Map<string, readonly number[]>;
  readonly stdout: BoundedText;
  readonly stderr: BoundedText;
  /** Whether its function may still be running. */
  state: 'queued' | 'running' | 'returned';
  /** The process stalled during the call, which may have made it fail. */
  isDisturbed: boolean;
  /** Set once the result is decided. It is reported when the function has returned and the programs have exited. */
  ending: Outcome | 'repeat' | undefined;
}

type Attempt = Pick<
  Call,
  'effect' | 'name' | 'changesResource' | 'startedAt' | 'begin' | 'interruptions' | 'timeoutMs'
>;

export class ResidentRunner {
  readonly #parts: ResidentRunnerParts;
  readonly #calls = new Map<number, Call>();
  /** By process id, until they have exited. */
  readonly #programs = new Map<string, { readonly call: Call; readonly program: number }>();
  #process: Process | undefined;
  #count = 0;

  constructor(parts: ResidentRunnerParts) {
    this.#parts = parts;
  }

  /** Returns false if the command is not that of a resident agent. */
  start(effect: StartProcess, changesResource: boolean): boolean {
    const name = effect.onFailure === undefined ? residentFor(effect.argv, this.#parts.directory) : undefined;
    if (name === undefined) return false;
    const times = { startedAt: epoch(Date.now()), begin: performance.now(), timeoutMs: effect.timeoutMs };
    this.#begin({ effect, name, changesResource, interruptions: 0, ...times });
    return true;
  }

  /** Returns false if the id is not that of a call. */
  kill({ id, signal }: KillProcess): boolean {
    const call = this.#calls.values().find(({ effect }) => effect.id === id);
    if (call !== undefined) this.#end(call, { type: 'signalled', signal });
    return call !== undefined;
  }

  /** Returns false if no call has started the program. */
  programEnded({ id, outcome, stdout, stderr, stuckPids }: ProcessEnded): boolean {
    const started = this.#programs.get(id);
    if (started === undefined) return false;
    const { call, program } = started;
    if (stuckPids === undefined) this.#programs.delete(id);
    else if (!this.isLeftToAgent(id)) call.stuck.set(id, stuckPids);
    call.programs.delete(id);
    const result = { outcome, stdout, stderr, ...(stuckPids !== undefined && { stuckPids }) };
    if (call.ending === undefined) this.#process?.send({ type: 'programEnded', call: call.number, program, result });
    else this.#conclude(call);
    return true;
  }

  /** Returns false if no call has started the program. */
  programGone(id: string): boolean {
    const call = this.#programs.get(id)?.call;
    if (call === undefined) return false;
    this.#programs.delete(id);
    const wasLast = call.stuck.delete(id) && call.stuck.size === 0 && !this.#calls.has(call.number);
    if (wasLast && !this.programGone(call.effect.id)) this.#parts.gone(call.effect.id);
    return true;
  }

  /** Whether the agent decides what a stuck program means. It does, unless the program is killed with the operation. */
  isLeftToAgent(id: string): boolean {
    const call = this.#programs.get(id)?.call;
    if (call === undefined) return false;
    return call.ending === undefined || (call.ending !== 'repeat' && call.ending.type === 'exited');
  }

  close(): void {
    for (const { timer } of this.#calls.values()) timer.clear();
    this.#calls.clear();
    this.#process?.close();
    this.#process = undefined;
  }

  #begin(attempt: Attempt): void {
    const { outputLimitBytes, environment } = attempt.effect;
    this.#count += 1;
    const call: Call = {
      ...attempt,
      number: this.#count,
      timer: new RunningTimeout(() => this.#expire(call)),
      programs: new Set(),
      stuck: new Map(),
      stdout: new BoundedText(outputLimitBytes),
      stderr: new BoundedText(outputLimitBytes),
      state: 'queued',
      isDisturbed: false,
      ending: undefined,
    };
    this.#calls.set(call.number, call);
    this.#process ??= this.#open(environment);
    if (this.#process.isReady) this.#dispatch(call);
  }

  #open(environment: StartProcess['environment']): Process {
    const shared = Object.entries(environment).filter(([name]) => processVariables.test(name));
    return this.#parts.openProcess(Object.fromEntries(shared), {
      ready: () => {
        for (const call of this.#calls.values()) if (call.state === 'queued') this.#dispatch(call);
      },
      message: (reply) => this.#receive(reply),
      stalled: () => {
        for (const call of this.#calls.values()) call.isDisturbed ||= call.state === 'running';
      },
      // A start or stop has long timeouts, so it recovers from a stall, and a later failure is its own.
      responded: () => {
        for (const call of this.#calls.values()) call.isDisturbed &&= !call.changesResource;
      },
      lost: () => {
        this.#process = undefined;
        for (const call of this.#calls.values().toArray()) {
          call.state = 'returned';
          this.#end(call, 'repeat');
        }
      },
      isBusy: () => this.#calls.size > 0,
    });
  }

  #dispatch(call: Call): void {
    const { number, name, timeoutMs, effect } = call;
    const { argv, environment, stdin } = effect;
    call.state = 'running';
    call.timer.set(timeoutMs);
    this.#process?.send({ type: 'call', call: number, name, args: argv.slice(1), environment, stdin, timeoutMs });
  }

  #receive(reply: Exclude<ResidentReply, { readonly type: 'pong' }>): void {
    const call = this.#calls.get(reply.call);
    if (call === undefined) return; // an aborted monitor
    if (reply.type === 'log') return call.stderr.add(Buffer.from(`${reply.line}\n`));
    if (reply.type === 'run') return this.#run(call, reply);
    call.state = 'returned';
    if (call.ending !== undefined) return this.#conclude(call);
    if (reply.output !== undefined) call.stdout.add(Buffer.from(reply.output));
    if (reply.reason !== undefined) call.stderr.add(Buffer.from(reasonLine(reply)));
    this.#end(call, call.isDisturbed && reply.code !== 0 ? 'repeat' : { type: 'exited', code: reply.code });
  }

  #run(
    call: Call,
    {
      program,
      argv,
      environment,
      stdin = '',
      timeoutMs,
      killsChildren = false,
    }: Extract<ResidentReply, { type: 'run' }>,
  ): void {
    if (call.ending !== undefined) return;
    const { effect } = call;
    // The id keeps the resource and the operation, which a restarted daemon reads from it.
    const id = effect.id.replace(/^[^/]*(?:\/[^/]*)?/u, `$&.${call.number}.${program}`);
    this.#programs.set(id, { call, program });
    call.programs.add(id);
    const command: StartProcess = {
      ...effect,
      id,
      argv,
      stdin,
      environment: { ...effect.environment, ...environment },
      timeoutMs: timeoutMs ?? unlimitedMs,
      sparesChildren: false,
      killsChildren,
    };
    // The program may itself be a resident agent, such as the monitor that a health check consults.
    if (this.start(command, call.changesResource)) return;
    const resource = effect.id.split('/').slice(2, -1).join('/');
    const killAfterMs = timeoutMs === undefined ? effect.killAfterMs : 0;
    this.#parts.start({ ...command, killAfterMs }, call.changesResource, resource);
  }

  #expire(call: Call): void {
    if (call.ending === undefined) this.#end(call, call.isDisturbed ? 'repeat' : { type: 'timedOut' });
    else this.#process?.kill(`${call.effect.id} did not stop when it was aborted`);
  }

  #end(call: Call, ending: Outcome | 'repeat'): void {
    const isFirst = call.ending === undefined;
    if (isFirst || call.ending === 'repeat') call.ending = ending;
    if (isFirst) this.#abort(call, ending !== 'repeat' && ending.type === 'timedOut');
    // A result must not be reported from within the step that has asked for the kill.
    queueMicrotask(() => this.#conclude(call));
  }

  #abort(call: Call, hasTimedOut: boolean): void {
    const { programs } = this.#parts;
    call.timer.clear();
    if (call.state === 'running') this.#process?.send({ type: 'abort', call: call.number });
    // A function that changes the resource could do so after the next operation has begun. A monitor is abandoned.
    if (call.state === 'running' && call.changesResource) call.timer.set(call.effect.killAfterMs);
    else call.state = 'returned';
    if (hasTimedOut && call.effect.sparesChildren === true) call.programs.clear();
    for (const id of call.programs) {
      const kill = { type: 'killProcess', id, signal: 'SIGKILL' } as const;
      if (this.kill(kill)) continue;
      if (hasTimedOut) programs.expire(id);
      else programs.kill(kill);
    }
  }

  #conclude(call: Call): void {
    const { ending, effect, startedAt } = call;
    if (ending === undefined || call.state !== 'returned' || call.programs.size > 0) return;
    if (!this.#calls.delete(call.number)) return;
    call.timer.clear();
    const stuckPids = [...call.stuck.values()].flat();
    if (ending === 'repeat' && stuckPids.length === 0) return this.#repeat(call);
    const result: ProcessEnded = {
      type: 'processEnded',
      id: effect.id,
      outcome: ending === 'repeat' ? { type: 'signalled', signal: 'SIGKILL' } : ending,
      stdout: call.stdout.toString(),
      stderr: call.stderr.toString(),
      startedAt,
      durationMs: Math.round(performance.now() - call.begin),
      ...(stuckPids.length > 0 && { stuckPids }),
    };
    if (!this.programEnded(result)) this.#parts.ended(result);
  }

  #repeat({ effect, name, changesResource, startedAt, begin, interruptions }: Call): void {
    const leftMs = effect.timeoutMs - (changesResource ? Math.floor(performance.now() - begin) : 0);
    const timeoutMs = Math.max(leftMs, Math.min(effect.timeoutMs, repeatMinMs));
    if (interruptions + 1 >= interruptionsMax) this.#parts.start({ ...effect, timeoutMs }, changesResource);
    else this.#begin({ effect, name, changesResource, startedAt, begin, interruptions: interruptions + 1, timeoutMs });
  }
}
