import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { AREA_BYTES, AREA_OFFSET } from '@systole/quorum';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import type { DaemonConfiguration } from '../../../src/configuration/configuration.ts';
import { prepareWitness, witnessProblem } from '../../../src/host/quorum-device/check-witness.ts';
import { parseS3Credentials, regionOf, signedHeaders } from '../../../src/host/quorum-device/s3-signature.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-witness-'));
afterAll(() => rmSync(directory, { recursive: true }));

function file(name: string, content: string | Uint8Array): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

const settings = (device: NonNullable<DaemonConfiguration['quorum']['device']>, node = 'n1', wireName = 'demo') => ({
  quorum: { device },
  environment: {},
  wireName,
  node,
  nodes: ['n1', 'n2'],
});

describe('a new witness disk', () => {
  const blank = new Uint8Array(AREA_OFFSET + AREA_BYTES);

  test('must exist and be large enough', async () => {
    const missing = join(directory, 'missing');
    expect(await witnessProblem(settings({ disk: missing }))).toMatch(/cannot use the witness .*ENOENT/u);
    expect(await witnessProblem(settings({ disk: file('small', 'x') }))).toContain('a witness needs');
  });

  test('must not contain other data, which is left alone', async () => {
    const used = blank.with(AREA_OFFSET + 5000, 1);
    const disk = file('used', used);
    expect(await witnessProblem(settings({ disk }))).toContain('contains data');
    expect(await prepareWitness(settings({ disk }))).toContain('contains data');
    expect(readFileSync(disk).equals(used)).toBe(true);
  });

  test('is not changed by the check, and is then initialized for all nodes', async () => {
    const disk = file('shared', blank);
    expect(await witnessProblem(settings({ disk }))).toBeUndefined();
    expect(readFileSync(disk).equals(blank)).toBe(true);
    const prepared = ['n2', 'n1'].map((node) => prepareWitness(settings({ disk }, node)));
    expect(await Promise.all(prepared)).toEqual([undefined, undefined]);
    expect(await witnessProblem(settings({ disk }, 'n1', 'other'))).toContain('witness of the cluster demo');
  });

  test('must be the same disk on all nodes', { timeout: 30_000 }, async () => {
    expect(await prepareWitness(settings({ disk: file('local', blank) }, 'n2'))).toContain('the same shared disk');
  });
});

type Defect = 'if-match' | 'if-none-match' | 'noEtag' | 'sameEtag' | 'cache' | 'readOnly';

async function serve(defect?: Defect, stored?: string) {
  const object = { body: stored, version: 0, headers: [] as IncomingHttpHeaders[] };
  const server = createServer((request, response) => {
    const { method, headers, url = '' } = request;
    const reply = (status: number, more = {}, body = ''): void =>
      void response.writeHead(status, { ...more, connection: 'close' }).end(body);
    object.headers.push(headers);
    void text(request).then((body) => {
      const etag = (): string => `"${defect === 'sameEtag' ? 0 : object.version}"`;
      if (url.startsWith('/to/')) return reply(307, { location: url.slice(4) });
      if (method === 'GET')
        return object.body === undefined || defect === 'cache' ? reply(404) : reply(200, { etag: etag() }, object.body);
      if (defect === 'readOnly') return reply(403, {}, '<Code>AccessDenied</Code><AWSAccessKeyId>ID</AWSAccessKeyId>');
      const isStale = 'if-match' in headers ? headers['if-match'] !== etag() : object.body !== undefined;
      if (isStale && headers[defect ?? ''] === undefined) return reply(412);
      [object.body, object.version] = [body, object.version + 1];
      return reply(200, defect === 'noEtag' ? {} : { etag: etag() });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { http: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, object };
}

describe('a new HTTP witness', () => {
  test(
    'passes if it implements compare-and-swap, even if several nodes check at once',
    { timeout: 30_000 },
    async () => {
      const { http, object } = await serve();
      const http_token = file('token', 'secret\n');
      const checks = ['n1', 'n2', 'n3', 'n4'].map((node) => witnessProblem(settings({ http, http_token }, node)));
      expect(await Promise.all(checks)).toEqual([undefined, undefined, undefined, undefined]);
      expect(new Set(object.headers.map(({ authorization }) => authorization))).toEqual(new Set(['Bearer secret']));
      expect(await witnessProblem(settings({ http }, 'n1', 'other'))).toContain('belongs to the cluster demo');
    },
  );

  test.for([
    ['if-match', 'ignores If-Match'],
    ['if-none-match', 'ignores If-None-Match'],
    ['noEtag', 'does not support conditional writes'],
    ['sameEtag', 'the same ETag'],
    ['cache', 'outdated contents'],
    ['readOnly', /PUT returned status 403 \(AccessDenied\)$/u],
  ] as const)('is refused with the defect %s', async ([defect, problem]) => {
    expect(await witnessProblem(settings({ http: (await serve(defect)).http }))).toMatch(problem);
  });

  test('does not overwrite other data', async () => {
    const { http, object } = await serve(undefined, '<html>');
    expect(await witnessProblem(settings({ http }))).toContain('already has other contents');
    expect(object.body).toBe('<html>');
  });

  test('does not get S3 credentials that were meant for a server that redirects to it', async () => {
    const [first, second] = [await serve(), await serve()];
    const s3_credentials = file('s3', 'aws_access_key_id=ID\naws_secret_access_key=SECRET\naws_session_token=TOKEN');
    await witnessProblem(settings({ http: `${first.http}/to/${second.http}`, s3_credentials }));
    expect(first.object.headers[0]?.authorization).toContain('AWS4-HMAC-SHA256 Credential=ID/');
    expect(second.object.headers).not.toEqual([]);
    expect(JSON.stringify(second.object.headers)).not.toMatch(/Credential|TOKEN/u);
  });
});

describe('S3 credentials', () => {
  test.for([
    '[default]\r\naws_access_key_id = ID\r\naws_secret_access_key = a/b+c=\r\n# region = old\r\nregion = eu-west-1\r\n',
    'export AWS_ACCESS_KEY_ID=ID\nAWS_SECRET_ACCESS_KEY="a/b+c="\nAWS_REGION=eu-west-1',
  ])('are read from %j', (content) => {
    expect(parseS3Credentials(content, 'f')).toEqual({
      accessKeyId: 'ID',
      secretAccessKey: 'a/b+c=',
      region: 'eu-west-1',
    });
  });

  test.for(['aws_secret_access_key = hunter2', 'hunter2', 'aws_access_key_id=hunter2\naws_access_key_id=hunter2'])(
    'are refused, and not quoted, if the file is %j',
    (content) => {
      expect(() => parseS3Credentials(content, '/etc/s3')).toThrow(/^\/etc\/s3 (?!.*hunter2)/u);
    },
  );

  test.for([
    ['bucket.s3.eu-west-1.amazonaws.com', 'eu-west-1'],
    ['s3.dualstack.us-gov-west-1.amazonaws.com', 'us-gov-west-1'],
    ['bucket.s3.amazonaws.com', 'us-east-1'],
    ['s3.example.com', 'us-east-1'],
  ] as const)('for %s are scoped to %s', ([host, region]) => {
    expect(regionOf(new URL(`https://${host}/key`))).toBe(region);
  });

  test("sign a write's condition", () => {
    const request = { method: 'PUT', headers: { 'if-match': '"1"' }, body: '{}' } as const;
    const headers = signedHeaders(new URL('https://s3.example.com/b/k'), request, {
      accessKeyId: 'ID',
      secretAccessKey: 'S',
    });
    expect(headers['Authorization']).toMatch(/SignedHeaders=\S*if-match/u);
  });
});
