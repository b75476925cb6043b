/** The transport to an HTTP witness. `@systole/quorum` makes the decisions, and this file makes the requests. */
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
  /** The file with the bearer token. It is read for each request, so the token can be rotated. */
  readonly tokenFile?: string;
  readonly device: DeviceOptions;
}

/** The request timeout is a third of the lease, which leaves time for two more attempts. */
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

  /** Reads the token file. If its disk is slow, the last token is used. */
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

export function readAnswer({ status, etag, body }: WitnessResponse): HttpAnswer {
  if (status === 404) return { type: 'read', etag: undefined, body: '' };
  if (!isOk(status)) return { type: 'failed', problem: `GET returned status ${status}` };
  // Compare-and-swap needs a strong ETag. Without one, two partitions could both write.
  if (etag === undefined || etag.startsWith('W/'))
    return { type: 'failed', problem: 'the server returned no strong ETag' };
  return { type: 'read', etag, body };
}

function writeAnswer({ status, etag }: WitnessResponse): HttpAnswer {
  if (status === 412 || status === 409) return { type: 'changed' };
  if (!isOk(status)) return { type: 'failed', problem: `PUT returned status ${status}` };
  return etag === undefined
    ? { type: 'failed', problem: 'the server returned no ETag for the stored object' }
    : { type: 'written', etag };
}
