/** The arbiter's vote: which view gets it, exclusivity, restarts, and multiple arbiters. */
import { describe, expect, test } from 'vitest';
import {
  ArbiterClient,
  type ArbiterEffect,
  type ArbiterReport,
  ArbiterServer,
  type ArbiterVerdict,
  decodeReport,
  decodeVerdict,
  encodeReport,
  encodeVerdict,
  GRANT_LEASE_MS,
  type GrantRecord,
  initialVoterSet,
} from '../src/index.ts';

const range = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index + 1);
let reportNumber = 0;

interface ReportFields extends Partial<Omit<ArbiterReport, 'view'>> {
  readonly node: number;
  readonly members: readonly number[];
  readonly view: number;
  readonly nodes?: number;
}

const report = ({ node, members, view, nodes = 4, ...more }: ReportFields): ArbiterReport => ({
  node,
  number: (reportNumber += 1),
  view: { number: view, hash: members.reduce((sum, member) => sum * 31 + member, 7) },
  members,
  active: true,
  base: initialVoterSet(
    range(nodes).map((each) => ({ node: each, votes: 1 })),
    1,
  ),
  lineage: 0,
  heuristics: 'none',
  algorithm: 'ffsplit',
  tieBreaker: 'lowest',
  keepsLineage: true,
  ...more,
});

/**
 * Members report every 250 ms between `from` and `to`. Returns each node's last verdict and everything that was saved.
 */
function play(server: ArbiterServer, views: readonly (readonly ReportFields[])[], from: number, to: number) {
  const verdicts = new Map<number, ArbiterVerdict>();
  const saved: GrantRecord[] = [];
  const take = (effects: readonly ArbiterEffect[]): void => {
    for (const effect of effects) {
      if (effect.type === 'save') saved.push(effect.record);
      else verdicts.set(effect.to, effect.verdict);
    }
  };
  for (let now = from; now <= to; now += 250) {
    for (const each of views.flat()) take(server.step({ type: 'report', report: report(each) }, now));
    take(server.step({ type: 'tick' }, now));
  }
  return { verdicts, saved, votes: Object.fromEntries([...verdicts].map(([node, { vote }]) => [node, vote])) };
}

const half = (members: readonly number[], view: number, more: Partial<ReportFields> = {}): readonly ReportFields[] =>
  members.map((node) => ({ node, members, view, ...more }));

describe('ffsplit', () => {
  test('in an even split, the half with the tie breaker gets the vote and the other is denied', () => {
    const { votes } = play(new ArbiterServer(undefined, 0), [half([3, 4], 5), half([1, 2], 6)], 0, 2000);

    expect(votes).toEqual({ 1: 'grant', 2: 'grant', 3: 'deny', 4: 'deny' });
  });

  test('a partition with less than half of the votes never gets the vote', () => {
    expect(play(new ArbiterServer(undefined, 0), [half([4], 5)], 0, 5000).votes).toEqual({ 4: 'deny' });
  });

  test('the first view to report waits until every voter is accounted for', () => {
    const server = new ArbiterServer(undefined, 0);

    expect(play(server, [half([3, 4], 5)], 0, 500).votes).toEqual({ 3: 'wait', 4: 'wait' });
    expect(play(server, [half([3, 4], 5)], 750, 1750).votes).toEqual({ 3: 'grant', 4: 'grant' });
  });

  test('a half with failing heuristics loses the vote to the other', () => {
    const views = [half([1, 2], 5, { heuristics: 'fail' }), half([3, 4], 6, { heuristics: 'pass' })];

    expect(play(new ArbiterServer(undefined, 0), views, 0, 2000).votes).toEqual({
      1: 'deny',
      2: 'deny',
      3: 'grant',
      4: 'grant',
    });
  });

  test('it is enough for one member of a half to reach the arbiter', () => {
    const views = [half([1, 2], 5).slice(0, 1)];

    expect(play(new ArbiterServer(undefined, 0), views, 0, 2500).votes).toEqual({ 1: 'grant' });
  });

  test('an inactive view has to wait', () => {
    expect(play(new ArbiterServer(undefined, 0), [half([1, 2], 5, { active: false })], 0, 2000).votes).toEqual({
      1: 'wait',
      2: 'wait',
    });
  });
});

describe('last_man_standing', () => {
  test('a single node gets the vote when no other reports', () => {
    const views = [half([4], 5, { algorithm: 'lastManStanding' })];

    expect(play(new ArbiterServer(undefined, 0), views, 0, 2000).votes).toEqual({ 4: 'grant' });
  });

  test('the larger partition wins', () => {
    const views = [
      half([1], 5, { algorithm: 'lastManStanding' }),
      half([2, 3, 4], 6, { algorithm: 'lastManStanding' }),
    ];

    expect(play(new ArbiterServer(undefined, 0), views, 0, 2000).votes).toMatchObject({ 1: 'deny', 4: 'grant' });
  });
});

describe('the vote moves', () => {
  const whole = half([1, 2, 3, 4], 5);

  test('immediately if all members of the granted view report another view', () => {
    const server = new ArbiterServer(undefined, 0);
    play(server, [whole], 0, 1000);
    const after = play(server, [half([1, 2], 6, { lineage: 5 }), half([3, 4], 7, { lineage: 5 })], 1250, 1500);

    expect(after.verdicts.get(1)).toMatchObject({ vote: 'grant', exclusiveAfterMs: 0 });
    expect(after.verdicts.get(3)?.vote).toBe('deny');
  });

  test('with the remaining lease as exclusiveAfter if some members are not reporting', () => {
    const server = new ArbiterServer(undefined, 0);
    play(server, [half([1, 2], 5)], 0, 2000);
    const after = play(server, [half([3, 4], 6)], 2250, 3250);
    const verdict = after.verdicts.get(3);

    expect(verdict?.vote).toBe('grant');
    expect(verdict?.exclusiveAfterMs).toBe(2000 + 3080 - 3250);
  });

  test('away from a reporting holder only after its lease has expired', () => {
    const server = new ArbiterServer(undefined, 0);
    const holder = half([1, 2], 5, { heuristics: 'pass' });
    play(server, [holder, half([3, 4], 6)], 0, 1500);
    const turned = [half([1, 2], 5, { heuristics: 'fail' }), half([3, 4], 6, { heuristics: 'pass' })];

    expect(play(server, turned, 1750, 3000).votes).toEqual({ 1: 'deny', 2: 'deny', 3: 'wait', 4: 'wait' });
    expect(play(server, turned, 3250, 5000).votes).toEqual({ 1: 'deny', 2: 'deny', 3: 'grant', 4: 'grant' });
  });

  test('only after the grant is saved, each under its own number', () => {
    const server = new ArbiterServer(undefined, 0);
    const first = server.step({ type: 'report', report: report({ node: 1, members: [1], view: 3, nodes: 1 }) }, 0);

    expect(first.map(({ type }) => type)).toEqual(['save', 'verdict']);
    const { saved } = play(server, [half([1], 4, { nodes: 1, lineage: 3 })], 250, 250);
    expect(saved.map(({ grantNumber }) => grantNumber)).toEqual([2]);
  });
});

describe('after an arbiter restart', () => {
  const saved: GrantRecord = { grantNumber: 7, view: { number: 9, hash: 1 }, members: [1, 2] };

  test('another lineage waits for one lease', () => {
    const server = new ArbiterServer(saved, 0);

    expect(play(server, [half([3, 4], 10)], 0, GRANT_LEASE_MS).votes).toEqual({ 3: 'wait', 4: 'wait' });
    expect(play(server, [half([3, 4], 10)], GRANT_LEASE_MS + 250, GRANT_LEASE_MS + 500).votes).toEqual({
      3: 'grant',
      4: 'grant',
    });
  });

  test('the lineage that held the vote keeps it', () => {
    const server = new ArbiterServer(saved, 0);

    expect(play(server, [half([1, 2], 10, { lineage: 9 })], 0, 1500).votes).toEqual({ 1: 'grant', 2: 'grant' });
  });
});

test('over all sequences of four phases, no view can still use an older grant when a newer one is exclusive', () => {
  // Each phase of a 2 | 2 split lasts 1.25 s. A grant belongs to a view, so a node that reports another view has
  // dropped it.
  const phases = [
    [half([1, 2, 3, 4], 0)],
    [half([1, 2], 0), half([3, 4], 0)],
    [half([3, 4], 0)],
    [half([1, 2], 0)],
    [half([1, 2], 0, { heuristics: 'fail' }), half([3, 4], 0)],
  ];
  let grants = 0;
  for (const sequence of phases.flatMap((a) => phases.flatMap((b) => phases.map((c) => [a, b, c, a])))) {
    const server = new ArbiterServer(undefined, 0);
    const reported = new Map<number, number>();
    let last: { readonly view: number; readonly members: readonly number[]; until: number } | undefined;
    let now = 0;
    for (const [index, phase] of sequence.entries()) {
      for (let turn = 0; turn < 5; turn += 1, now += 250) {
        for (const [part, members] of phase.entries()) {
          for (const fields of members) {
            const view = 10 * (index + 1) + part;
            reported.set(fields.node, view);
            for (const effect of server.step(
              { type: 'report', report: report({ ...fields, view, lineage: view - 10 }) },
              now,
            )) {
              if (effect.type !== 'verdict' || effect.verdict.vote !== 'grant') continue;
              const granted = effect.verdict.view.number;
              if (last !== undefined && last.view !== granted) {
                grants += 1;
                const before = last;
                const mayStillUseIt = before.members.some((node) => reported.get(node) === before.view);
                if (mayStillUseIt) expect(now + effect.verdict.exclusiveAfterMs).toBeGreaterThanOrEqual(before.until);
              }
              last = { view: granted, members: fields.members, until: now + effect.verdict.leaseMs };
            }
          }
        }
      }
    }
  }
  expect(grants).toBeGreaterThan(200);
});

describe('the client', () => {
  const device = { kind: 'arbiter', votes: 1, algorithm: 'ffsplit', tieBreaker: 'lowest' } as const;
  const view = { number: 5, hash: 77 };
  const start = (arbiters: number): ArbiterClient => {
    const client = new ArbiterClient({ self: 1, arbiters, device });
    const seen = { view, members: [1, 2], active: true, base: initialVoterSet([]), lineage: 0, storedOn: [] };
    client.step({ type: 'view', ...seen }, 1000);
    return client;
  };
  const grant: ArbiterVerdict = {
    number: 1,
    view,
    vote: 'grant',
    leaseMs: 3000,
    exclusiveAfterMs: 0,
    grantNumber: 1,
    reason: 'x',
  };

  test('reports on every change and every 250 ms', () => {
    const client = start(1);

    expect(client.step({ type: 'tick' }, 1100)).toEqual([]);
    expect(client.step({ type: 'tick' }, 1250)).toHaveLength(1);
    expect(client.step({ type: 'heuristics', result: 'fail' }, 1300)).toMatchObject([
      { type: 'report', report: { heuristics: 'fail' } },
    ]);
  });

  test('counts a lease from when the report was sent', () => {
    expect(start(1).step({ type: 'verdict', arbiter: 0, verdict: grant }, 1800)).toMatchObject([
      { vote: 'grant', leaseUntil: 4000 },
    ]);
  });

  test('ignores a verdict for another view or for an unknown report', () => {
    expect(
      start(1).step({ type: 'verdict', arbiter: 0, verdict: { ...grant, view: { number: 4, hash: 77 } } }, 1800),
    ).toEqual([]);
    expect(start(1).step({ type: 'verdict', arbiter: 0, verdict: { ...grant, number: 9 } }, 1800)).toEqual([]);
  });

  test('needs grants from two of three arbiters', () => {
    const client = start(3);

    expect(client.step({ type: 'verdict', arbiter: 0, verdict: grant }, 1100)).toMatchObject([{ vote: 'wait' }]);
    expect(client.step({ type: 'verdict', arbiter: 1, verdict: { ...grant, vote: 'deny' } }, 1100)).toMatchObject([
      { vote: 'wait' },
    ]);
    expect(client.step({ type: 'verdict', arbiter: 2, verdict: grant }, 1100)).toMatchObject([{ vote: 'grant' }]);
  });
});

describe('the codec', () => {
  test('round-trips reports and verdicts', () => {
    const fields = report({ node: 1, members: [1, 2], view: 5, storedOn: [2] });
    const verdict: ArbiterVerdict = {
      number: 1,
      view: fields.view,
      vote: 'deny',
      leaseMs: 0,
      exclusiveAfterMs: 0,
      grantNumber: 3,
      reason: 'no',
      mustExceed: 7,
    };

    expect(decodeReport(encodeReport(fields))).toEqual(fields);
    expect(decodeVerdict(encodeVerdict(verdict))).toEqual(verdict);
  });

  test('ignores fields that a newer member adds to a report', () => {
    const fields = report({ node: 1, members: [1, 2], view: 5 });
    const newer = { ...fields, added: 1, view: { ...fields.view, added: 2 } };
    expect(decodeReport(encodeReport(newer))).toEqual(fields);
  });

  test('rejects anything else', () => {
    const fields = report({ node: 1, members: [1, 2], view: 5 });
    for (const change of [
      { node: 3 },
      { members: [1, 1] },
      { base: {} },
      { view: 5 },
      { number: -1 },
      { heuristics: 'perhaps' },
      { storedOn: [3] },
      { base: { ...fields.base, voters: fields.base.voters.toReversed() } },
      { base: { ...fields.base, voters: [], deviceVotes: 0 } },
    ]) {
      expect(decodeReport(new TextEncoder().encode(JSON.stringify({ ...fields, ...change })))).toBeUndefined();
    }
    for (const bytes of [new Uint8Array(), Uint8Array.of(0xff), new Uint8Array(5000).fill(32)]) {
      expect(decodeReport(bytes)).toBeUndefined();
      expect(decodeVerdict(bytes)).toBeUndefined();
    }
  });
});

describe('a change acknowledged by one partition alone', () => {
  const two = { nodes: 2 } as const;
  const alone = (node: number, view: number, more: Partial<ReportFields> = {}): readonly ReportFields[] =>
    half([node], view, { ...two, ...more });

  test('is noted before the vote counts for it, and views without it get no vote', () => {
    const server = new ArbiterServer(undefined, 0);
    const first = play(server, [alone(1, 5)], 0, 2000);
    expect(first.verdicts.get(1)).toMatchObject({ vote: 'grant', isNoted: false });
    const second = play(server, [alone(1, 5, { acknowledgesAlone: true })], 2250, 2500);
    expect(second.saved.at(-1)).toMatchObject({ newestOn: [1] });
    expect(second.verdicts.get(1)).toMatchObject({ vote: 'grant', isNoted: true });

    const other = play(server, [alone(2, 6)], 20_000, 25_000);
    expect(other.verdicts.get(2)).toMatchObject({ vote: 'deny', newestOn: [1] });
  });

  test('survives an arbiter restart', () => {
    const record = { grantNumber: 3, view: { number: 5, hash: 1 }, members: [1], newestOn: [1] };
    expect(play(new ArbiterServer(record, 0), [alone(2, 6)], 0, 8000).votes).toEqual({ 2: 'deny' });
  });

  test('is not given as the reason to a view that is not active yet', () => {
    const record = { grantNumber: 3, view: { number: 5, hash: 1 }, members: [1], newestOn: [1] };
    const forming = half([1, 2], 7, { nodes: 2, active: false }).slice(0, 1);
    const { verdicts } = play(new ArbiterServer(record, 0), [alone(2, 6), forming], 0, 1000);
    expect(verdicts.get(2)).toMatchObject({ vote: 'deny', newestOn: [1] });
    expect(verdicts.get(1)).toMatchObject({
      vote: 'wait',
      reason: 'the membership of this partition is still changing',
    });
    expect(verdicts.get(1)).not.toHaveProperty('newestOn');
  });

  test('counts as known to a member that merged with that partition only once it has stored the CIB', () => {
    const record = { grantNumber: 3, view: { number: 5, hash: 1 }, members: [1], newestOn: [1] };
    const after = (storedOn: readonly number[]) => {
      const server = new ArbiterServer(record, 0);
      play(server, [half([1, 2], 6, { ...two, storedOn: [] })], 0, 5000);
      play(server, [half([1, 2], 6, { ...two, storedOn })], 5250, 6000);
      return play(server, [alone(2, 7, { storedOn: [], lineage: 6 })], 20_000, 25_000).votes;
    };
    expect(after([1])).toEqual({ 2: 'deny' });
    expect(after([1, 2])).toEqual({ 2: 'grant' });
  });

  test('does not count as known to a node that does not remember the noted view', () => {
    const { saved } = play(new ArbiterServer(undefined, 0), [half([1, 2], 6, { ...two, storedOn: [1, 2] })], 0, 2000);
    expect(saved.at(-1)).toMatchObject({ newestOn: [1, 2], newestSince: 6 });
    const after = (lineage: number) =>
      play(new ArbiterServer(saved.at(-1), 0), [alone(1, 7, { storedOn: [], lineage })], 0, 8000).verdicts.get(1);
    expect(after(4)).toMatchObject({ vote: 'deny', newestOn: [2] });
    expect(after(6)?.vote).toBe('grant');
  });

  test('does not block a re-created cluster', () => {
    const record = { grantNumber: 3, view: { number: 500, hash: 1 }, members: [1], newestOn: [1], newestSince: 500 };
    const restarted = play(new ArbiterServer(record, 0), [half([1, 2], 2, { ...two, storedOn: [1, 2] })], 0, 8000);
    expect(restarted.verdicts.get(1)).toMatchObject({ vote: 'wait', mustExceed: 500 });
    const server = new ArbiterServer(record, 0);
    play(server, [half([1, 2], 501, { ...two, storedOn: [1, 2] })], 0, 8000);
    expect(play(server, [alone(2, 502, { lineage: 501 })], 20_000, 25_000).votes).toEqual({ 2: 'grant' });
  });

  test('counts as known to a later view that was quorate without this arbiter, but not to an earlier one', () => {
    const record = { grantNumber: 3, view: { number: 5, hash: 1 }, members: [1], newestOn: [1] };
    const { votes, saved } = play(new ArbiterServer(record, 0), [alone(2, 6, { storedOn: [2] })], 0, 8000);
    expect(votes).toEqual({ 2: 'grant' });
    expect(saved.at(-1)).toMatchObject({ newestOn: [2] });
    expect(play(new ArbiterServer(record, 0), [alone(2, 4, { storedOn: [2] })], 0, 8000).votes).toEqual({ 2: 'deny' });
  });

  test.for([4, 5])("needs a view number above the previous holder's: view %i is re-formed after view 5", (number) => {
    const server = new ArbiterServer(undefined, 0);
    play(server, [alone(1, 5, { storedOn: [] })], 0, 2000);
    const tooLow = play(server, [alone(2, number, { storedOn: [] })], 20_000, 25_000);
    expect(tooLow.verdicts.get(2)).toMatchObject({ vote: 'wait', mustExceed: 5 });
    expect(tooLow.saved).toEqual([]);
    expect(play(server, [alone(2, 6, { storedOn: [] })], 25_100, 25_100).votes).toEqual({ 2: 'grant' });
  });

  test('does not make the losing side of a split re-form its view', () => {
    const views = [alone(1, 5, { storedOn: [] }), alone(2, 5, { storedOn: [] })];
    const { votes, verdicts } = play(new ArbiterServer(undefined, 0), views, 0, 5000);
    expect(votes).toEqual({ 1: 'grant', 2: 'deny' });
    expect(verdicts.get(2)?.mustExceed).toBeUndefined();
  });

  test('counts as known to every member that merged since, if their release does not report storing it', () => {
    const record = { grantNumber: 3, view: { number: 5, hash: 1 }, members: [1], newestOn: [1] };
    const server = new ArbiterServer(record, 0);
    expect(play(server, [half([1, 2], 6, two)], 0, 8000).saved.at(-1)).toMatchObject({ newestOn: [1, 2] });
    expect(play(server, [alone(2, 7)], 20_000, 25_000).votes).toEqual({ 2: 'grant' });
  });

  test("can be abandoned by an operator, which makes the remaining partition's configuration the newest", () => {
    const record = { grantNumber: 3, view: { number: 5, hash: 1 }, members: [1], newestOn: [1] };
    const server = new ArbiterServer(record, 0);
    const { votes, saved } = play(server, [alone(2, 6, { goesOnWithout: true })], 0, 8000);
    expect(votes).toEqual({ 2: 'grant' });
    expect(saved.at(-1)).toMatchObject({ newestOn: [2] });
  });

  test('is not noted if nothing was acknowledged, so the other node takes over immediately', () => {
    const server = new ArbiterServer(undefined, 0);
    play(server, [alone(1, 5)], 0, 2000);
    expect(play(server, [alone(2, 6)], 20_000, 25_000).votes).toEqual({ 2: 'grant' });
  });
});

test('with lastManStanding, an isolated node does not get the vote while the others are still forming their view', () => {
  const server = new ArbiterServer(undefined, 0);
  const more = { algorithm: 'lastManStanding' } as const;
  const isolated = half([4], 3, more);
  const forming = half([1, 2, 3], 3, { ...more, active: false });

  expect(play(server, [forming, isolated], 0, 1250).votes[4]).toBe('wait');
  expect(play(server, [half([1, 2, 3], 3, more), isolated], 1300, 1800).votes).toEqual({
    1: 'grant',
    2: 'grant',
    3: 'grant',
    4: 'deny',
  });
});
