/** Executes the requests of an HTTP witness: adds credentials and conditions, and interprets the responses. */
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '@systole/linux/system/error-text';
import type { HttpAnswer, HttpRequest } from '@systole/node';
import { hasProxy } from '../../configuration/proxy.ts';
import { HttpAgents, type Route } from './http-agents.ts';
import { type Authorize, requestWitness, type WitnessResponse } from './http-request.ts';
import { parseS3Credentials, signedHeaders } from './s3-signature.ts';

/** The files are read for each request, so that credentials can be rotated. At most one is set. */
export interface HttpWitnessAddress {
  readonly url: string;
  /** The file with the bearer token. */
  readonly tokenFile?: string | undefined;
  readonly s3CredentialsFile?: string | undefined;
  /** The variables of `environment_file`. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** The request timeout is a third of the lease, which leaves time for two more attempts. */
const requestMs = 5000;
/** If reading the credentials takes longer, the previous ones are used. */
const credentialsWaitMs = 200;

const unknownAuthority = /SELF_SIGNED_CERT|UNABLE_TO_(?:GET_ISSUER_CERT|VERIFY_LEAF)/u;

export class HttpWitnessClient {
  readonly #address: HttpWitnessAddress;
  readonly #agents: HttpAgents;
  /** The route on which the witness first responded. */
  #route: Route | undefined;
  #credentials: string | undefined;
  #reading: Promise<string> | undefined;

  constructor(address: HttpWitnessAddress) {
    this.#address = address;
    this.#agents = new HttpAgents(address.environment ?? {});
  }

  /**
   * Never rejects. A proxy that was configured for agents may not reach a witness on the local network, so a direct
   * connection is tried if the first read through it fails.
   */
  async request(request: HttpRequest): Promise<HttpAnswer> {
    if (this.#route !== undefined) return await this.#requestBy(this.#route, request);
    const url = URL.parse(this.#address.url);
    const isProxied = url !== null && hasProxy(url, this.#address.environment ?? {});
    const problems: string[] = [];
    for (const route of isProxied ? (['proxy', 'direct'] as const) : (['direct'] as const)) {
      const answer = await this.#requestBy(route, request);
      if (answer.type !== 'failed') {
        this.#route = route;
        return answer;
      }
      problems.push(answer.problem);
    }
    return { type: 'failed', problem: problems.join('; without the proxy: ') };
  }

  async #requestBy(route: Route, request: HttpRequest): Promise<HttpAnswer> {
    const signal = AbortSignal.timeout(requestMs);
    try {
      const url = new URL(this.#address.url);
      const common = {
        signal,
        agentFor: (to: URL) => this.#agents.agentFor(to, route),
        authorize: await this.#authorization(),
      };
      if (request.type === 'get')
        return readAnswer(
          await requestWitness(url, { ...common, method: 'GET', headers: { 'cache-control': 'no-cache' } }),
        );
      const condition = request.ifEtag === undefined ? { 'if-none-match': '*' } : { 'if-match': request.ifEtag };
      const headers = { ...condition, 'content-type': 'application/json' };
      return writeAnswer(await requestWitness(url, { ...common, method: 'PUT', headers, body: request.body }));
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      if (unknownAuthority.test(code ?? '')) {
        this.#agents.reloadTrust();
        const fix =
          "add its certificate authority to the system's trust store, or set SSL_CERT_FILE in environment_file";
        return { type: 'failed', problem: `the server's certificate is not trusted (${code}); ${fix}` };
      }
      const problem = signal.aborted ? `timeout after ${requestMs / 1000} s` : message || String(code);
      return { type: 'failed', problem };
    }
  }

  async #authorization(): Promise<Authorize> {
    const { tokenFile, s3CredentialsFile } = this.#address;
    if (s3CredentialsFile !== undefined) {
      const credentials = parseS3Credentials(await this.#read(s3CredentialsFile), s3CredentialsFile);
      return (url, request) => signedHeaders(url, request, credentials);
    }
    const bearer = tokenFile === undefined ? {} : { authorization: `Bearer ${await this.#read(tokenFile)}` };
    return (_url, { headers }) => ({ ...headers, ...bearer });
  }

  async #read(path: string): Promise<string> {
    this.#reading ??= readFile(path, 'utf8')
      .then(
        (text) => (this.#credentials = text.trim()),
        (error: unknown) => Promise.reject(new Error(`cannot read the credentials: ${errorText(error)}`)),
      )
      .finally(() => (this.#reading = undefined));
    const last = this.#credentials;
    const late = sleep(last === undefined ? requestMs : credentialsWaitMs, last, { ref: false });
    const text = await Promise.race([this.#reading, late]);
    if (text === undefined) throw new Error(`timeout while reading ${path}`);
    return text;
  }
}

const isOk = (status: number): boolean => status >= 200 && status < 300;
/** Compare-and-swap needs a strong ETag. Without one, two partitions could both write. */
const isStrong = (etag: string | undefined): etag is string => etag !== undefined && !etag.startsWith('W/');

/** Includes S3's error code, but nothing else from the body, which may repeat the access key. */
function refusal(method: string, { status, body }: WitnessResponse): HttpAnswer {
  const code = /<Code>([A-Za-z]{1,64})<\/Code>/u.exec(body)?.[1];
  return { type: 'failed', problem: `${method} returned status ${status}${code === undefined ? '' : ` (${code})`}` };
}

function readAnswer(response: WitnessResponse): HttpAnswer {
  const { status, etag, body } = response;
  if (status === 404) return { type: 'read', etag: undefined, body: '' };
  if (!isOk(status)) return refusal('GET', response);
  return isStrong(etag)
    ? { type: 'read', etag, body }
    : { type: 'failed', problem: 'the server returned no strong ETag' };
}

function writeAnswer(response: WitnessResponse): HttpAnswer {
  const { status, etag } = response;
  if (status === 412 || status === 409) return { type: 'changed' };
  if (!isOk(status)) return refusal('PUT', response);
  return isStrong(etag)
    ? { type: 'written', etag }
    : { type: 'failed', problem: 'the server does not support conditional writes: PUT returned no strong ETag' };
}
