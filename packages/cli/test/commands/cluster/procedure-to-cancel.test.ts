import { type Procedure, scopeData, storedProcedures } from '@systole/cib';
import { expect, test } from 'vitest';
import { procedureToCancel } from '../../../src/commands/cluster/procedure-to-cancel.ts';

const common = { kind: 'deploy', node: 'n1', holder: 'n1', user: 'root', startedAt: 0, step: 'starting' };
const deploy = (service: string, progress = '{}'): Procedure => ({
  ...common,
  runId: service,
  command: `service deploy ${service}`,
  data: { ...scopeData({ service, keys: [service] }), progress },
});

test('one of several procedures is cancelled only by the name of its service', () => {
  const status = storedProcedures([deploy('shop'), deploy('blog')]);
  expect(() => procedureToCancel(status)).toThrow(/systole cluster cancel shop[^]*systole cluster cancel blog/u);
  expect([procedureToCancel(status, 'blog')?.runId, procedureToCancel(status, 'wiki')]).toEqual(['blog', undefined]);
});

test('a procedure that has ended does not make the choice ambiguous', () => {
  expect(procedureToCancel(storedProcedures([deploy('shop', '{"hasEnded":true}'), deploy('blog')]))?.runId).toBe(
    'blog',
  );
});

test('the name of a service never selects the procedure of a node', () => {
  const procedure = { ...common, runId: 'a', kind: 'reboot', command: 'node reboot' };
  expect(() => procedureToCancel({ procedure }, 'shop')).toThrow('only "node reboot"');
});
