import { Replica } from '@systole/cib';
import { expect, test } from 'vitest';
import type { NodeContext } from '../../src/routing/node-context.ts';
import { Persistence } from '../../src/routing/persistence.ts';

test('a node does not count as having stored a view until the settings that it missed are saved too', () => {
  const inputs: unknown[] = [];
  let token = 0;
  const context: Pick<NodeContext, 'enqueue' | 'emit'> = {
    enqueue: ({ input }) => void inputs.push(input),
    emit: (effect) => void (token = effect.type === 'saveCib' ? effect.token : token),
  };
  const crm = { replica: new Replica(), rank: { lineage: 7 }, rankOfChange: { lineage: 7 }, lastCommit: undefined };
  const persistence = new Persistence(crm, context as NodeContext);
  persistence.awaitSettings(true);
  persistence.agreed(7);
  persistence.confirmed();
  persistence.saved({ type: 'saved', token, isOk: true });
  expect(inputs).toEqual([]);
  persistence.awaitSettings(false);
  persistence.awaitSettings(false);
  expect(inputs).toEqual([{ type: 'remembers', view: 7 }]);
});
