import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineInput, EngineStatus } from '@systole/messaging';
import { AREA_BYTES, AREA_OFFSET, type DeviceOptions } from '@systole/quorum';
import { defaultDiskTimes, encodeHeader, slotsOfNewDisk } from '@systole/stonith';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { QuorumDeviceTransport } from '../../../src/host/quorum-device/device-transport.ts';
import { WitnessArea } from '../../../src/host/quorum-device/witness-area.ts';
import { DiskWitnessTransport } from '../../../src/host/quorum-device/disk-transport.ts';
import { HttpWitnessTransport } from '../../../src/host/quorum-device/http-transport.ts';

const voters = [1, 2].map((node) => ({ node, votes: 1 }));
const status = (number: number, members: readonly number[]): EngineStatus =>
  ({
    view: { tag: { number, hash: number }, members: members.map((node) => ({ node })) },
    active: true,
    storedOn: [],
    isDeviceNeeded: true,
    quorum: { state: 'uncertain', reason: 'the vote is asked for' },
    memory: { base: { generation: 0, revision: 0, voters, deviceVotes: 1 }, lineage: 1 },
  }) as unknown as EngineStatus;
const device = (kind: 'disk' | 'http'): DeviceOptions => ({
  kind,
  votes: 1,
  algorithm: 'ffsplit',
  tieBreaker: 'lowest',
});

let directory = '';
const open: QuorumDeviceTransport[] = [];
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'systole-witness-'));
});
afterEach(async () => {
  for (const link of open.splice(0)) link.close();
  await rm(directory, { recursive: true });
});

interface Heard {
  readonly votes: string[];
  readonly reasons: string[];
}

const listener = (): Heard & { readonly events: ConstructorParameters<typeof DiskWitnessTransport>[2] } => {
  const votes: string[] = [];
  const reasons: string[] = [];
  return {
    votes,
    reasons,
    events: {
      give: (input: EngineInput) => input.type === 'deviceVerdict' && votes.push(input.vote),
      behind: () => undefined,
      problemChanged: () => undefined,
      voteChanged: (_vote, reason) => reasons.push(reason),
    },
  };
};

describe('a disk witness', () => {
  const make = (path: string, cluster = 'demo', nodes = [1, 2], isForced = false): readonly number[] => {
    const area = WitnessArea.open(path);
    try {
      return area.make({ cluster, nodes }, isForced).nodes;
    } finally {
      area.close();
    }
  };
  const disk = (name = 'disk'): string => {
    const path = join(directory, name);
    writeFileSync(path, '');
    truncateSync(path, AREA_OFFSET + AREA_BYTES);
    return path;
  };
  const link = (path: string, self: number): Heard => {
    const heard = listener();
    open.push(
      new DiskWitnessTransport({ cluster: 'demo', self, path, device: device('disk'), names: [] }, 1, heard.events),
    );
    return heard;
  };

  test('grants its vote to one of two partitions', async () => {
    const path = disk();
    make(path);
    // Sequentially, so that the first one wins.
    const one = link(path, 1);
    open[0]?.update(status(7, [1]));
    await vi.waitFor(() => expect(one.votes).toContain('grant'), 20_000);
    const two = link(path, 2);
    open[1]?.update(status(8, [2]));
    await vi.waitFor(() => expect(two.votes).toContain('deny'), 20_000);
    expect(two.votes).not.toContain('grant');
    expect(two.reasons.at(-1)).toMatch(/the partition with node 1$/);
  });

  test('leaves the start of the device untouched, and adds slots without modifying those in use', async () => {
    const path = disk();
    writeFileSync(path, 'SBD_SBD_ of another program', { flag: 'r+' });
    expect(make(path)).toEqual([1, 2]);
    link(path, 1);
    open[0]?.update(status(7, [1]));
    await vi.waitFor(async () => expect((await readFile(path)).includes('SYSW')).toBe(true), 20_000);
    expect(make(path, 'demo', [2, 3])).toEqual([1, 2, 3]);
    const content = await readFile(path);
    expect(content.includes('SYSW')).toBe(true);
    expect(content.subarray(0, 8).toString()).toBe('SBD_SBD_');
  });

  test('of another cluster is not overwritten unless forced', () => {
    const path = disk();
    make(path, 'other');
    expect(() => make(path)).toThrow(/witness of the cluster other.*--force/);
    expect(make(path, 'demo', [1, 2], true)).toEqual([1, 2]);
  });

  test.for([
    ['missing', 'no such file'],
    ['unmade', '--make-witness'],
    ['foreign', 'cluster other'],
    ['strange', 'no slot'],
  ] as const)('that is %s grants no vote and reports why', async ([what, problem]) => {
    const path = what === 'missing' ? join(directory, 'missing') : disk();
    if (what === 'foreign') make(path, 'other');
    if (what === 'strange') make(path, 'demo', [5]);
    const heard = link(path, 1);
    open[0]?.update(status(7, [1]));
    await vi.waitFor(() => expect(heard.reasons.join()).toContain(problem), 20_000);
    expect(new Set(heard.votes)).toEqual(new Set(['wait']));
  });

  test('can share a fencing disk, unless it would overlap the fencing slots', () => {
    const path = disk();
    const header = { ...defaultDiskTimes, sectorBytes: 4096, uuid: '01'.repeat(16) };
    const asSbd = encodeHeader({ ...header, slots: 255 });
    writeFileSync(path, asSbd, { flag: 'r+' });
    expect(() => make(path, 'demo', [1, 2], true)).toThrow(/255 slots .* overlap the witness area/);
    expect(
      readFileSync(path)
        .subarray(4096)
        .every((byte) => byte === 0),
    ).toBe(true);
    writeFileSync(path, encodeHeader({ ...header, slots: slotsOfNewDisk(4096) }), { flag: 'r+' });
    expect(make(path)).toEqual([1, 2]);
  });

  test('is rejected if the device is too small', () => {
    const path = join(directory, 'small');
    writeFileSync(path, 'x');
    expect(() => WitnessArea.open(path)).toThrow(/a witness needs/);
  });

  const loops = (): string | undefined => {
    if (process.getuid?.() !== 0 || !existsSync('/usr/sbin/losetup')) return undefined;
    const path = disk('loop');
    try {
      return execFileSync('losetup', ['--find', '--show', '--direct-io=on', path], {
        encoding: 'utf8',
        stdio: 'pipe',
      }).trim();
    } catch {
      return undefined; // loop devices are unavailable here
    }
  };

  test('may be a block device, accessed with direct I/O', async (context) => {
    const loop = loops();
    if (loop === undefined) return context.skip('needs root and loop devices');
    try {
      make(loop);
      const area = WitnessArea.open(loop);
      expect(area.isDirect).toBe(true);
      area.close();
      const heard = link(loop, 1);
      open[0]?.update(status(7, [1]));
      await vi.waitFor(() => expect(heard.votes).toContain('grant'), 20_000);
      for (const each of open.splice(0)) each.close();
    } finally {
      execFileSync('losetup', ['--detach', loop]);
    }
  });
});

describe('an HTTP witness', () => {
  let server: Server;
  let object: { readonly etag: string; readonly body: string } | undefined;
  let hasEtags = true;
  let writes = 0;
  /** The request that gets no response, counted from 1. */
  let hung: { readonly number: number; readonly isExecuted: boolean } | undefined;
  const tokens: (string | undefined)[] = [];

  beforeEach(async () => {
    object = undefined;
    hasEtags = true;
    hung = undefined;
    tokens.length = 0;
    let requests = 0;
    server = createServer((request, response) => {
      requests += 1;
      if (requests === hung?.number) {
        if (!hung.isExecuted) return;
        vi.spyOn(response, 'end').mockReturnValue(response);
      }
      tokens.push(request.headers.authorization);
      if (request.method === 'GET') {
        if (object === undefined) return void response.writeHead(404).end();
        return void response.writeHead(200, hasEtags ? { etag: object.etag } : {}).end(object.body);
      }
      let body = '';
      request.on('data', (part: Buffer) => (body += part.toString()));
      request.on('end', () => {
        const { 'if-match': match, 'if-none-match': none } = request.headers;
        const fits = object === undefined ? none === '*' : match === object.etag;
        if (!fits) return void response.writeHead(412).end();
        object = { etag: `"v${(writes += 1)}"`, body };
        return void response.writeHead(204, { etag: object.etag }).end();
      });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterEach(() => server.close());

  const link = (self: number, tokenFile?: string): Heard => {
    const heard = listener();
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/witness`;
    const options = {
      cluster: 'demo',
      self,
      url,
      device: device('http'),
      ...(tokenFile === undefined ? {} : { tokenFile }),
    };
    open.push(new HttpWitnessTransport(options, 1, heard.events));
    return heard;
  };

  test.for([
    ['read', 1, false],
    ['write', 2, false],
    ['response to the write', 2, true],
    ['repeated write', 3, false],
  ] as const)('grants its vote without a timeout if the %s hangs', async ([, number, isExecuted]) => {
    hung = { number, isExecuted };
    const heard = link(2);
    open[0]?.update(status(7, [2]));
    await vi.waitFor(() => expect(heard.votes).toContain('grant'), 20_000);
    expect(heard.reasons.join()).not.toContain('timeout');
  });

  test('grants its vote to one of two partitions, and requires the token', async () => {
    const tokenFile = join(directory, 'token');
    writeFileSync(tokenFile, 'secret\n');
    const [one, two] = [link(1, tokenFile), link(2, tokenFile)];
    open[0]?.update(status(7, [1]));
    open[1]?.update(status(8, [2]));
    await vi.waitFor(() => expect(two.votes).toContain('deny'), 20_000);
    await vi.waitFor(() => expect(one.votes).toContain('grant'), 20_000);
    expect(two.votes).not.toContain('grant');
    expect(new Set(tokens)).toEqual(new Set(['Bearer secret']));
  });

  test('without compare-and-swap grants no vote', async () => {
    object = { etag: 'W/"1"', body: '{}' };
    const heard = link(1);
    open[0]?.update(status(7, [1]));
    await vi.waitFor(() => expect(heard.reasons.join()).toContain('no strong ETag'), 20_000);
    hasEtags = false;
    expect(heard.votes).not.toContain('grant');
  });

  test('that is unreachable grants no vote and reports why', async () => {
    const heard = link(1);
    server.close();
    open[0]?.update(status(7, [1]));
    await vi.waitFor(() => expect(heard.reasons.join()).toMatch(/ECONNREFUSED/), 3000);
    expect(heard.votes).not.toContain('grant');
  });
});
