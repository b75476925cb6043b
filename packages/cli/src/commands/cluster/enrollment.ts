/**
 * The conversation between a new machine and the node that invited it: one line of JSON for each request and response.
 * `form.ts` has the new machine's side, and `admit.ts` the node's.
 */
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { isJson, SystoleError } from '@systole/kernel';

export interface Exchanges {
  /** Asks which fence devices the operator must confirm for this name. */
  readonly devices: {
    readonly request: { readonly node: string; readonly isTokenExposed: boolean };
    readonly response: { readonly devices?: readonly string[] };
  };
  /** Lists the machine as a node in standby. */
  readonly add: {
    readonly request: {
      readonly node: string;
      readonly addresses: readonly string[];
      /** The token was an argument of the command, where other users could read it. */
      readonly isTokenExposed?: boolean;
      /** The operator has confirmed that the fence devices for this name control this machine. */
      readonly trustsDevices?: boolean;
    };
    readonly response: { readonly token: string; readonly inviter: string; readonly online: readonly string[] };
  };
  /** Asks whether the machine's heartbeats arrive. */
  readonly diagnose: {
    readonly request: object;
    readonly response: { readonly isHeard: boolean; readonly firewallRules: readonly string[] };
  };
  /** The machine has joined. The response is what the operator should know. */
  readonly complete: {
    readonly request: object;
    readonly response: { readonly nodes: readonly string[]; readonly notes: readonly string[] };
  };
  /** The machine has given up, and its daemon is stopped. */
  readonly cancel: { readonly request: object; readonly response: object };
}

export type Request = {
  [Type in keyof Exchanges]: { readonly type: Type } & Exchanges[Type]['request'];
}[keyof Exchanges];

export class Conversation {
  readonly #socket: Duplex;
  readonly #lines: AsyncIterator<string, undefined>;
  readonly #timeoutMs: number;

  /** @param timeoutMs How long the other side may take for each message. */
  constructor(socket: Duplex, timeoutMs: number) {
    this.#socket = socket;
    this.#timeoutMs = timeoutMs;
    const reader = createInterface({ input: socket });
    // A broken connection ends the conversation, like a closed one.
    reader.on('error', () => socket.destroy());
    socket.on('error', () => socket.destroy()).on('close', () => reader.close());
    this.#lines = reader[Symbol.asyncIterator]();
    if (socket.destroyed) reader.close();
  }

  send(message: object): void {
    this.#socket.write(`${JSON.stringify(message)}\n`);
  }

  /** Undefined once the connection is closed, broken or silent. */
  async receive(): Promise<object | undefined> {
    const timer = setTimeout(() => this.#socket.destroy(), this.#timeoutMs).unref();
    const line = await this.#lines.next().then(
      ({ value }) => value,
      () => undefined,
    );
    clearTimeout(timer);
    const message: unknown = line !== undefined && isJson(line) ? JSON.parse(line) : undefined;
    return typeof message === 'object' && message !== null ? message : undefined;
  }

  /** @throws SystoleError with the other side's error, or if there is no response. */
  async ask<Type extends keyof Exchanges>(
    type: Type,
    request: Exchanges[Type]['request'],
  ): Promise<Exchanges[Type]['response']> {
    this.send({ type, ...request });
    const response = await this.receive();
    if (response === undefined)
      throw new SystoleError('failed', 'lost the connection to the node that issued the token');
    if ('error' in response) throw new SystoleError('refused', String(response.error));
    return response;
  }

  close(): void {
    this.#socket.end(() => this.#socket.destroy());
  }
}

/** The part of the messaging report that says which heartbeats arrive. */
export function contactWith(report: unknown, name: string): { readonly isHeard: boolean; readonly hearsMe: boolean } {
  const { peers = [], names = {} } = report as {
    readonly peers?: readonly {
      readonly node: number;
      readonly heard?: boolean;
      readonly hearsMe?: boolean;
      readonly oneWayMs?: number;
    }[];
    readonly names?: Readonly<Record<string, string>>;
  };
  const peer = peers.find(({ node }) => names[node] === name);
  return { isHeard: peer?.heard === true || peer?.oneWayMs !== undefined, hearsMe: peer?.hearsMe === true };
}
