/** A member's way to the witness behind HTTP: the core decides (`@systole/quorum`), here its requests are made. */
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type DeviceOptions, HttpWitness } from '@systole/quorum';
import type { NodeId } from '@systole/kernel';
import type { HttpAnswer, HttpRequest } from '@systole/node';
import type { QuorumDeviceEvents } from './device-transport.ts';
import { requestWitness, type WitnessResponse } from './http-request.ts';
import { WitnessTransport } from './witness-transport.ts';

export interface HttpWitnessTransportOptions {
  readonly cluster: string;
  readonly self: NodeId;
  readonly url: string;
  /** File with what goes behind `Authorization: Bearer`; read for each request, so that it may be changed. */
  readonly tokenFile?: string;
  readonly device: DeviceOptions;
}

/** A third of the lease: two more attempts fit into it. */
const requestMs = 5000;
const tokenWaitMs = 200;

export class HttpWitnessTransport extends WitnessTransport<HttpRequest, HttpAnswer> {
  readonly #options: HttpWitnessTransportOptions;
  #token: string | undefined;
  #reading: Promise<string> | undefined;

  constructor(options: HttpWitnessTransportOptions, incarnation: number, events: QuorumDeviceEvents) {
    const { cluster, self, device } = options;
    super(new HttpWitness({ cluster, self, incarnation, device }), events);
    this.#options = options;
  }

  protected override ask(request: HttpRequest): void {
    void this.#request(request).then((answer) => this.answered(answer));
  }

  async #request(request: HttpRequest): Promise<HttpAnswer> {
    const signal = AbortSignal.timeout(requestMs);
    try {
      const url = new URL(this.#options.url);
      const token = await this.#readToken();
      const common = token === undefined ? {} : { authorization: `Bearer ${token}` };
      if (request.type === 'get') {
        const headers = { ...common, 'cache-control': 'no-cache' };
        return readAnswer(await requestWitness(url, { method: 'GET', headers, signal }));
      }
      const condition = request.ifEtag === undefined ? { 'if-none-match': '*' } : { 'if-match': request.ifEtag };
      const headers = { ...common, ...condition, 'content-type': 'application/json' };
      return writeAnswer(await requestWitness(url, { method: 'PUT', headers, body: request.body, signal }));
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const problem = signal.aborted ? `timeout after ${requestMs / 1000} s` : message || String(code);
      return { type: 'failed', problem };
    }
  }

  /** While the file's disk does not answer, the token that was read last is used. */
  async #readToken(): Promise<string | undefined> {
    const { tokenFile } = this.#options;
    if (tokenFile === undefined) return undefined;
    this.#reading ??= readFile(tokenFile, 'utf8')
      .then((text) => (this.#token = text.trim()))
      .finally(() => (this.#reading = undefined));
    return this.#token === undefined ? this.#reading : Promise.race([this.#reading, sleep(tokenWaitMs, this.#token)]);
  }
}

const isOk = (status: number): boolean => status >= 200 && status < 300;

function readAnswer({ status, etag, body }: WitnessResponse): HttpAnswer {
  if (status === 404) return { type: 'read', etag: undefined, body: '' };
  if (!isOk(status)) return { type: 'failed', problem: `GET is answered with ${status}` };
  // Without one, or with a weak one, the server cannot compare and swap: two could write at once.
  if (etag === undefined || etag.startsWith('W/'))
    return { type: 'failed', problem: 'the server gives no strong ETag' };
  return { type: 'read', etag, body };
}

function writeAnswer({ status, etag }: WitnessResponse): HttpAnswer {
  if (status === 412 || status === 409) return { type: 'changed' };
  if (!isOk(status)) return { type: 'failed', problem: `PUT is answered with ${status}` };
  return etag === undefined
    ? { type: 'failed', problem: 'the server gives no ETag for what it stored' }
    : { type: 'written', etag };
}
