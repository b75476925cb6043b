import { execSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { instant, seededRandom } from '@systole/kernel';
import { arbiterKey, cryptoSeal, ArbiterChannel, type ClusterKey } from '@systole/messaging';
import { type ArbiterReport, type ArbiterVerdict, decodeVerdict, encodeReport } from '@systole/quorum';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { ArbiterService } from '../../../src/host/quorum-device/arbiter-service.ts';
import { systemClock } from '../../../../linux/src/system/clock.ts';
import { RecordStore } from '../../../src/host/storage/record-store.ts';

const clusterKey: ClusterKey = { id: 0, key: new Uint8Array(32).fill(3), primary: true };
const derived = arbiterKey(clusterKey, 'demo');
const voters = [1, 2].map((node) => ({ node, votes: 1 }));

const report = (node: number, more: Partial<ArbiterReport> = {}): ArbiterReport => ({
  node,
  number: 1,
  view: { number: 5, hash: 77 },
  members: [1],
  active: true,
  base: { generation: 0, revision: 0, voters, deviceVotes: 1 },
  lineage: 4,
  heuristics: 'none',
  algorithm: 'ffsplit',
  tieBreaker: 'lowest',
  keepsLineage: true,
  ...more,
});

describe('the arbiter', () => {
  let directory = '';
  let store: RecordStore;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'systole-arbiter-'));
    store = await RecordStore.open(directory, () => undefined);
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  const open = async (verdicts: ArbiterVerdict[], member: ArbiterChannel): Promise<ArbiterService> =>
    ArbiterService.open({
      cluster: 'demo',
      keys: [derived],
      store,
      clock: systemClock,
      random: seededRandom(9),
      send: (_to, datagram) => {
        const opened = member.open(datagram);
        const verdict = opened.ok ? decodeVerdict(opened.body) : undefined;
        if (verdict !== undefined) verdicts.push(verdict);
      },
      log: () => undefined,
    });
  const memberOf = (node: number, key: ClusterKey = derived): ArbiterChannel =>
    new ArbiterChannel({
      clusterName: 'demo',
      self: node,
      keys: [key],
      incarnation: 1,
      seal: cryptoSeal,
      random: seededRandom(node),
    });
  const from = { host: '127.0.0.1', port: 1 };

  test('grants its vote to the reporting partition once the other is silent, and persists the grant', async () => {
    const verdicts: ArbiterVerdict[] = [];
    const member = memberOf(1);
    const service = await open(verdicts, member);
    for (let number = 1; verdicts.at(-1)?.vote !== 'grant' && number < 40; number++) {
      service.received(member.seal(encodeReport(report(1, { number }))), from);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    expect(verdicts[0]?.vote).toBe('wait');
    expect(verdicts.at(-1)).toMatchObject({ vote: 'grant', leaseMs: 3000 });
    await service.close();
    expect(await store.load(`grant-${Buffer.from('demo').toString('hex')}`)).toMatchObject({ type: 'present' });
  });

  test('keeps renewing a grant when its disk fails, but reports that it could not move it', async () => {
    const verdicts: ArbiterVerdict[] = [];
    const member = memberOf(1);
    const service = await open(verdicts, member);
    const base = { generation: 0, revision: 0, voters: voters.slice(0, 1), deviceVotes: 1 };
    const ask = (number: number): Promise<void> => {
      service.received(member.seal(encodeReport(report(1, { number, base }))), from);
      return service.close();
    };
    await ask(1);
    expect(verdicts.at(-1)).not.toHaveProperty('problem');
    vi.spyOn(store, 'save').mockRejectedValue(new Error('EROFS'));
    const later = vi.spyOn(systemClock, 'now').mockReturnValue(instant(systemClock.now() + 60_000));
    try {
      for (const number of [2, 3]) await ask(number);
    } finally {
      later.mockRestore();
    }
    expect(verdicts.at(-1)).toMatchObject({ vote: 'grant', problem: 'cannot write to its state directory: EROFS' });
  });

  test('does not announce a grant until it has been saved', async () => {
    const verdicts: ArbiterVerdict[] = [];
    const member = memberOf(1);
    const service = await open(verdicts, member);
    const save = vi.spyOn(store, 'save').mockRejectedValue(new Error('EROFS'));
    const base = { generation: 0, revision: 0, voters: voters.slice(0, 1), deviceVotes: 1 };
    const ask = (number: number): Promise<void> => {
      service.received(member.seal(encodeReport(report(1, { number, base }))), from);
      return service.close();
    };
    for (const number of [1, 2, 3]) await ask(number);
    expect(verdicts).toEqual([]);
    save.mockRestore();
    await ask(4);
    await service.close();
    expect(verdicts).toMatchObject([{ vote: 'grant' }]);
  });

  test('ignores a sender that has only the cluster key or impersonates another node', async () => {
    const verdicts: ArbiterVerdict[] = [];
    const member = memberOf(1);
    const service = await open(verdicts, member);
    service.received(memberOf(2, clusterKey).seal(encodeReport(report(2))), from);
    service.received(member.seal(encodeReport(report(2, { members: [2] }))), from);
    service.received(member.seal(new TextEncoder().encode('{}')), from);
    expect(service.received(new Uint8Array(100), from)).toBe(false);
    await service.close();
    expect(Object.fromEntries(service.refusals)).toEqual({ unauthenticated: 1, malformed: 2 });
    expect(verdicts).toEqual([]);
  });

  test('serves several independent clusters from one store', async () => {
    const clusters = ['demo', 'other'].map((cluster, index) => {
      const key = { ...clusterKey, key: new Uint8Array(32).fill(index + 3) };
      const keys = [arbiterKey(key, cluster)];
      const common = { clusterName: cluster, self: 1, incarnation: 1, seal: cryptoSeal };
      return { cluster, keys, member: new ArbiterChannel({ ...common, keys, random: seededRandom(index + 1) }) };
    });
    const votes = new Map<string, string[]>(clusters.map(({ cluster }) => [cluster, []]));
    const services = await Promise.all(
      clusters.map(({ cluster, keys, member }) =>
        ArbiterService.open({
          cluster,
          keys,
          store,
          clock: systemClock,
          random: seededRandom(9),
          send: (_to, datagram) => {
            const opened = member.open(datagram);
            const verdict = opened.ok ? decodeVerdict(opened.body) : undefined;
            if (verdict !== undefined) votes.get(cluster)?.push(verdict.vote);
          },
          log: () => undefined,
        }),
      ),
    );
    for (let number = 1; number < 25; number++) {
      for (const { member } of clusters) {
        const datagram = member.seal(encodeReport(report(1, { number })));
        expect(services.filter((service) => service.received(datagram, from))).toHaveLength(1);
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    await Promise.all(services.map((service) => service.close()));
    for (const { cluster } of clusters) {
      expect(votes.get(cluster)?.at(-1)).toBe('grant');
      expect(await store.load(`grant-${Buffer.from(cluster).toString('hex')}`)).toMatchObject({ type: 'present' });
    }
  });

  test('refuses to start if the record of its last grant is damaged, and says how to discard it', async () => {
    const name = `grant-${Buffer.from('demo').toString('hex')}`;
    await store.save(name, '{}');
    await store.save(name, '{}');
    for (const file of [name, `${name}.copy`]) await writeFile(join(directory, file), 'x');
    const refusal = await open([], memberOf(1)).then(() => 'started', String);
    expect(refusal).toContain('damaged');

    execSync(refusal.split('run: ')[1] ?? 'false');
    expect(await store.load(name)).toEqual({ type: 'missing' });
  });
});
