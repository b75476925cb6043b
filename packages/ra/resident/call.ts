/** Calls an agent's function, in the same way for the daemon and for the command line. */
import { statSync } from 'node:fs';
import type { AgentAnswer, AgentCall, ProgramResult, ResidentAgent, RunOptions } from '../src/resident.ts';

export interface Invocation extends Pick<AgentCall, 'args' | 'environment' | 'input' | 'signal' | 'log'> {
  readonly timeoutMs: number;
  /** Runs a program whose path is known. */
  readonly start: (argv: readonly string[], options: RunOptions) => Promise<ProgramResult>;
}

const standardPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

function isProgram(path: string): boolean {
  try {
    const file = statSync(path, { throwIfNoEntry: false });
    return file !== undefined && file.isFile() && (file.mode & 0o111) !== 0;
  } catch {
    return false; // like a shell, skip a directory that cannot be searched
  }
}

/** The daemon would have to fork in order to search the path. */
const locate = (name: string, path = standardPath): string | undefined =>
  name.includes('/')
    ? name
    : path
        .split(':')
        .map((directory) => `${directory}/${name}`)
        .find(isProgram);

function variables(environment: AgentCall['environment'], pattern: RegExp): AgentCall['parameters'] {
  const matching = Object.entries(environment).filter(([name]) => pattern.test(name));
  return Object.fromEntries(matching.map(([name, value]) => [name.replace(pattern, ''), value]));
}

class Call implements AgentCall {
  readonly args: AgentCall['args'];
  readonly environment: AgentCall['environment'];
  readonly input: AgentCall['input'];
  readonly signal: AbortSignal;
  readonly log: AgentCall['log'];
  readonly #start: Invocation['start'];
  readonly #deadline: number;
  #parameters: AgentCall['parameters'] | undefined;
  #meta: AgentCall['meta'] | undefined;

  constructor({ args, environment, input, signal, log, start, timeoutMs }: Invocation) {
    this.args = args;
    this.environment = environment;
    this.input = input;
    this.signal = signal;
    this.log = log;
    this.#start = start;
    this.#deadline = performance.now() + timeoutMs;
  }

  get parameters(): AgentCall['parameters'] {
    return (this.#parameters ??= variables(this.environment, /^OCF_RESKEY_(?!CRM_meta_)/u));
  }

  get meta(): AgentCall['meta'] {
    return (this.#meta ??= variables(this.environment, /^OCF_RESKEY_CRM_meta_/u));
  }

  readonly remainingMs = (): number => Math.max(0, Math.floor(this.#deadline - performance.now()));

  readonly run: AgentCall['run'] = async ([name = '', ...args], options = {}) => {
    this.signal.throwIfAborted();
    const path = locate(name, options.environment?.['PATH'] ?? this.environment['PATH']);
    if (path === undefined)
      return {
        outcome: { type: 'notStarted', code: 'ENOENT', message: `spawn ${name} ENOENT` },
        stdout: '',
        stderr: '',
      };
    const result = await this.#start([path, ...args], options);
    this.signal.throwIfAborted();
    return result;
  };
}

/** Never rejects: an error is exit code 1, as it would be for a program. */
export async function invoke(agent: ResidentAgent, invocation: Invocation): Promise<AgentAnswer> {
  try {
    return await agent(new Call(invocation));
  } catch (error) {
    return { code: 1, reason: error instanceof Error ? error.message : String(error) };
  }
}
