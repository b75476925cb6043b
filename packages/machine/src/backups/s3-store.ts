/** Small files in an S3 bucket. The credentials come only from the key file: never from the environment or a metadata service. */
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { SystoleError } from '@systole/kernel';
import aws4 from 'aws4';
import type { S3Login } from './key-file.ts';
import type { Store } from './store.ts';

const responseMs = 20_000;
const deletionsAtOnce = 16;

const elementsIn = (xml: string, name: string): readonly string[] =>
  [...xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'gu'))].map(([, value = '']) => value);

export function s3Store(bucket: string, prefix: string, { endpoint, region, ...credentials }: S3Login): Store {
  // The backup tools trust the machine's authorities.
  setDefaultCACertificates([...getCACertificates('bundled'), ...getCACertificates('system')]);
  const keyOf = (path: string): string => (prefix === '' ? path : `${prefix}/${path}`);

  /** Undefined if there is no such object. */
  async function request(method: string, path: string, body = ''): Promise<string | undefined> {
    const url = new URL(`/${bucket}/${path}`, endpoint);
    const unsigned = { service: 's3', region, host: url.host, path: url.pathname + url.search, method, body };
    const signed = aws4.sign({ ...unsigned, headers: { 'Content-Type': 'application/json' } }, credentials);
    const headers = Object.entries(signed.headers ?? {}).map(
      ([name, value]) => [name, String(value)] as [string, string],
    );
    const options = { method, headers, redirect: 'error', signal: AbortSignal.timeout(responseMs) } as const;
    const response = await fetch(url, { ...options, ...(method === 'PUT' && { body }) }).catch((error: unknown) => {
      const { message } = ((error as Error).cause ?? error) as Error;
      throw new SystoleError('failed', `cannot reach ${endpoint}: ${message}`, { cause: error });
    });
    const text = await response.text();
    if (response.ok) return text;
    const [code = 'no error code'] = elementsIn(text, 'Code');
    if (code === 'NoSuchKey') return undefined;
    throw new SystoleError(
      'failed',
      `${endpoint} refuses a request for the bucket ${bucket}: status ${response.status} (${code})`,
    );
  }

  async function keysBelow(directory: string): Promise<readonly string[]> {
    const keys: string[] = [];
    for (let token: string | undefined = ''; token !== undefined;) {
      const query = new URLSearchParams({ 'list-type': '2', prefix: `${keyOf(directory)}/` });
      if (token !== '') query.set('continuation-token', token);
      const xml: string = (await request('GET', `?${query.toString()}`)) ?? '';
      if (!xml.includes('<ListBucketResult')) throw new SystoleError('failed', `${endpoint} is not an S3 server`);
      keys.push(...elementsIn(xml, 'Key'));
      token = elementsIn(xml, 'NextContinuationToken')[0] || undefined;
    }
    return keys;
  }

  return {
    list: async (directory) => (await keysBelow(directory)).map((key) => key.slice(keyOf(directory).length + 1)),
    read: (path) => request('GET', keyOf(path)),
    write: async (path, text) => void (await request('PUT', keyOf(path), text)),
    remove: async (path) => void (await request('DELETE', keyOf(path))),
    removeTree: async (directory) => {
      const keys = await keysBelow(directory);
      for (let at = 0; at < keys.length; at += deletionsAtOnce)
        await Promise.all(keys.slice(at, at + deletionsAtOnce).map((key) => request('DELETE', key)));
    },
  };
}
