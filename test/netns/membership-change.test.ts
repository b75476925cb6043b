import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const clients = 16;
const rounds = 3;

describe('a request during a membership change', skipIf(notHere), () => {
  test('is answered without waiting for the next one', async () => {
    await using cluster = await openCluster('property fencing-enabled=false');
    const { lab } = cluster;
    for (let round = 0; round < rounds; round++) {
      let hasLeft = false;
      // Large values keep the main threads behind their messaging threads.
      const keepAsking = async (client: number): Promise<void> => {
        const node = client % 2 === 0 ? 'n1' : 'n2';
        for (let count = 0; !hasLeft; count++) {
          const values = { [`note-${client}`]: `${count} ${'x'.repeat(20_000)}` };
          await lab.ask(node, 'POST', '/v1/attributes', { node, values });
        }
      };
      const asking = Promise.allSettled(Array.from({ length: clients }, (_, client) => keepAsking(client)));
      await lab.signalDaemon('n3', 'TERM');
      await lab.daemon('n3').ended;
      hasLeft = true;

      expect((await asking).filter(({ status }) => status === 'rejected')).toEqual([]);
      lab.restartDaemon('n3');
      await lab.settled(['n1', 'n2', 'n3']);
    }
  });
});
