import { instant, seededRandom } from '@systole/kernel';
import { ArbiterChannel, arbiterId, arbiterKey, cryptoSeal, type EngineStatus } from '@systole/messaging';
import { ArbiterServer, type ArbiterVerdict, decodeReport } from '@systole/quorum';
import { expect, test } from 'vitest';
import { ArbiterConnection } from '../../src/quorum/arbiter-connection.ts';

const key = { id: 0, key: new Uint8Array(32), primary: true };
const common = { incarnation: 1, seal: cryptoSeal, random: seededRandom(1) };
const base = { generation: 0, revision: 0, voters: [1, 2].map((node) => ({ node, votes: 1 })), deviceVotes: 1 };

/** Nodes 1 and 2 hold the vote in view 5. Node 1 leaves or not, and node 2 reports view 6 alone. */
function verdictOnSurvivor(hasLeft: boolean): ArbiterVerdict | undefined {
  const keys = [{ ...arbiterKey(key, 'web'), primary: true }];
  const channel = new ArbiterChannel({ ...common, clusterName: 'web', self: arbiterId, keys });
  const server = new ArbiterServer(undefined, 0);
  const device = { kind: 'arbiter', votes: 1, algorithm: 'ffsplit', tieBreaker: 'lowest' } as const;
  const connections = [1, 2].map(
    (self) => new ArbiterConnection({ ...common, cluster: 'web', self, keys: [key], arbiters: 1, device }),
  );
  const report = (node: number, number: number, members: readonly number[], mode = 'operational') => {
    const view = { tag: { number, hash: number }, members: members.map((one) => ({ node: one, lineage: 5 })) };
    const status = { node, mode, view, active: true, storedOn: [], memory: { base, lineage: 5 } };
    const [effect] = connections[node - 1]?.update(status as unknown as EngineStatus, instant(10)) ?? [];
    const opened = effect?.type === 'datagram' ? channel.open(effect.datagram) : undefined;
    const decoded = opened?.ok === true ? decodeReport(opened.body) : undefined;
    if (decoded === undefined) throw new Error(`node ${node} sent no report`);
    const last = server.step({ type: 'report', report: decoded }, 10).at(-1);
    return last?.type === 'verdict' ? last.verdict : undefined;
  };
  report(1, 5, [1, 2]);
  expect(report(2, 5, [1, 2])?.vote).toBe('grant');
  if (hasLeft) expect(report(1, 5, [1, 2], 'left')?.vote).not.toBe('grant');
  return report(2, 6, [2]);
}

test('the vote passes immediately when a node has left, but not while it may only be cut off', () => {
  expect(verdictOnSurvivor(true)).toMatchObject({ vote: 'grant', exclusiveAfterMs: 0 });
  expect(verdictOnSurvivor(false)).toMatchObject({ vote: 'deny' });
});
