/** Serves the daemon's calls on standard input and output, until the daemon closes them or dies. */
import { writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import {
  messageReader,
  type ProgramResult,
  type ResidentAgent,
  type ResidentName,
  type ResidentReply,
  type ResidentRequest,
} from '../src/resident.ts';
import { invoke } from './call.ts';

interface ActiveCall {
  readonly controller: AbortController;
  /** The programs that the daemon is running for the call. */
  readonly programs: Map<number, PromiseWithResolvers<ProgramResult>>;
}

const send = (reply: ResidentReply): void => writeFileSync(1, `${JSON.stringify(reply)}\n`);

/** An ordinary exit would wait for the threads that are blocked in a DNS lookup or on storage. */
const exit = (): void => void process.kill(process.pid, 'SIGKILL');

export function serve(agentNamed: (name: ResidentName) => ResidentAgent): void {
  const calls = new Map<number, ActiveCall>();

  async function begin({
    call,
    name,
    args,
    environment,
    stdin,
    timeoutMs,
  }: Extract<ResidentRequest, { type: 'call' }>): Promise<void> {
    const { controller, programs }: ActiveCall = { controller: new AbortController(), programs: new Map() };
    calls.set(call, { controller, programs });
    let count = 0;
    const answer = await invoke(agentNamed(name), {
      args,
      environment,
      timeoutMs,
      input: () => stdin,
      signal: controller.signal,
      log: (line) => send({ type: 'log', call, line }),
      start: (argv, options) => {
        const ended = Promise.withResolvers<ProgramResult>();
        count += 1;
        programs.set(count, ended);
        send({ ...options, type: 'run', call, program: count, argv });
        return ended.promise;
      },
    });
    calls.delete(call);
    send({ ...answer, type: 'answer', call });
  }

  function receive(request: ResidentRequest): void {
    if (request.type === 'ping') return send({ type: 'pong' });
    if (request.type === 'call') return void begin(request);
    const active = calls.get(request.call);
    if (active === undefined) return;
    if (request.type === 'programEnded') {
      active.programs.get(request.program)?.resolve(request.result);
      active.programs.delete(request.program);
      return;
    }
    active.controller.abort();
    for (const { reject } of active.programs.values()) {
      reject(active.controller.signal.reason);
    }
  }

  // A function that is aborted may leave concurrent steps behind, which then reject too.
  process.on('unhandledRejection', (error) => {
    if (!(error instanceof Error && error.name === 'AbortError')) throw error;
  });
  new Socket({ fd: 0, readable: true, writable: false })
    .setEncoding('utf8')
    .on(
      'data',
      messageReader((request) => receive(request as ResidentRequest)),
    )
    .on('error', exit)
    .on('end', exit);
}
