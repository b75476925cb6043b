/** Nodes with skewed clocks revoke sessions while they are partitioned, restart and lose messages. */
import { revocationsMax } from '@systole/api';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { ConsolePeers, type KnownConsoles } from '../../../src/host/console/console-peers.ts';
import type { SessionToken } from '../../../src/http/sessions/session-token.ts';
import { compacted, isRevoked, lastEnd } from '../../../src/http/sessions/revocations.ts';

const names = ['n1', 'n2', 'n3', 'n4'];
const until = Number.MAX_SAFE_INTEGER;

afterEach(() => void vi.useRealTimers());

const tokenOf = (id: string, user: string, after: number): SessionToken => ({
  id,
  user,
  after,
  until,
  isPrivileged: false,
  mayDo: true,
  provedAt: 0,
  doneAt: 0,
});

class Cluster {
  readonly cutOff = new Set<string>();
  /** The nodes whose responses are lost. */
  readonly mute = new Set<string>();
  queries = 0;
  readonly #disks = new Map<string, KnownConsoles>();
  readonly #peers = new Map<string, ConsolePeers>();

  at(self: string): ConsolePeers {
    return this.#peers.get(self) ?? this.start(self);
  }

  start(self: string): ConsolePeers {
    this.#peers.get(self)?.close();
    const members = (): string[] => names.filter((name) => this.cutOff.has(name) === this.cutOff.has(self));
    const peers = new ConsolePeers({
      self,
      known: this.#disks.get(self) ?? { urls: {}, revocations: [] },
      now: () => Date.now() + names.indexOf(self) * 300_000,
      members,
      ask: async (notice) => {
        this.queries += 1;
        const parts = members().map(async (node) => ({ node, console: await this.at(node).answer(notice) }));
        return (await Promise.all(parts)).filter(({ node }) => !this.mute.has(node));
      },
      save: (known) => Promise.resolve(void this.#disks.set(self, known)),
      complain: (error) => expect.unreachable(String(error)),
    });
    this.#peers.set(self, peers);
    return peers;
  }

  newView(): void {
    for (const name of names) this.at(name).membersChanged();
  }
}

const step = fc.record({
  act: fc.constantFrom('signIn', 'signOut', 'endUser', 'endAll', 'cut', 'mute', 'restart', 'on', 'off'),
  node: fc.constantFrom(...names),
  user: fc.constantFrom('ann', 'bob'),
  waitMs: fc.constantFrom(0, 5000),
});

test('once nodes are connected, all have every revocation and console URL, and stop sending', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  const law = fc.asyncProperty(fc.array(step, { maxLength: 30, size: 'max' }), async (steps) => {
    const cluster = new Cluster();
    const passes: SessionToken[] = [];
    const ended = new Set<SessionToken>();
    const urls = new Map<string, string | undefined>();
    for (const { act, node, user, waitMs } of steps) {
      const here = cluster.at(node);
      const last = passes.at(-1);
      const fresh = tokenOf(`p${passes.length}`, user, lastEnd(here.revocations, user));
      expect(isRevoked(here.revocations, fresh)).toBe(false);
      if (act === 'signIn') passes.push(fresh);
      if (act === 'signOut' && last !== undefined)
        await here.revoke({ user: last.user, session: { id: last.id, until } }, last.after);
      if (act === 'endUser' || act === 'endAll') {
        await here.revoke(act === 'endAll' ? {} : { user });
        expect(isRevoked(here.revocations, fresh)).toBe(true);
      }
      if (act === 'cut' && !cluster.cutOff.delete(node)) cluster.cutOff.add(node);
      if (act === 'mute' && !cluster.mute.delete(node)) cluster.mute.add(node);
      if (act === 'restart') cluster.start(node);
      if (act === 'cut' || act === 'restart') cluster.newView();
      if (act === 'on' || act === 'off') {
        urls.set(node, act === 'on' ? `https://${node}` : undefined);
        await here.announce(urls.get(node));
      }
      for (const pass of passes) if (isRevoked(here.revocations, pass)) ended.add(pass);
      await vi.advanceTimersByTimeAsync(waitMs);
    }
    cluster.cutOff.clear();
    cluster.mute.clear();
    cluster.newView();
    await vi.advanceTimersByTimeAsync(120_000);
    for (const here of names.map((name) => cluster.at(name))) {
      expect([...ended].filter((pass) => !isRevoked(here.revocations, pass))).toEqual([]);
      expect(names.map((name) => here.urlOf(name) ?? undefined)).toEqual(names.map((name) => urls.get(name)));
    }
    expect(vi.getTimerCount()).toBe(0);
    if (steps.every(({ act }) => act === 'cut' || act === 'restart')) expect(cluster.queries).toBe(0);
  });
  await fc.assert(law, { numRuns: 300 });
});

test('an overflowing list revokes more sessions, never fewer', () => {
  const many = Array.from({ length: revocationsMax + 1 }, (_, at) => ({ at: at + 1, user: `user${at}` }));
  const list = compacted(many, 0);
  expect(list).toHaveLength(1);
  expect(many.every(({ at, user }) => isRevoked(list, tokenOf('p', user, at - 1)))).toBe(true);
});
