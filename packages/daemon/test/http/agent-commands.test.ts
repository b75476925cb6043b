/** Pacemaker's programs through the daemon's route: who is recorded, and which configuration an agent is shown. */
import { routes } from '@systole/api';
import type { Resource } from '@systole/cib';
import { beforeEach, describe, expect, test } from 'vitest';
import { answerRemote } from '../../src/http/routes/agents.ts';
import { OneNode } from './one-node.ts';

let one: OneNode;
beforeEach(() => {
  one = new OneNode();
  one.bound.add('bob');
});

const bodyOf = (line: string, instance = ''): string => {
  const [program = '', ...argv] = line.split(' ');
  return [program, instance, ...argv].map((word) => `${word.length}:${word},`).join('');
};

async function call(line: string, { user = 'root', instance = '' } = {}): Promise<string> {
  const headers = { 'x-systole-user': user };
  const response = await one.app.request(routes.runTool.path, {
    method: 'POST',
    headers,
    body: bodyOf(line, instance),
  });
  return (await response.text()).trimEnd();
}

const texts = (event: string): readonly string[] =>
  one.events.from(0).flatMap((each) => (each.event === event ? [each.text] : []));

describe('the audit trail', () => {
  test('records the caller of a change, but not its secret', async () => {
    expect(await call('crm_attribute -N n1 -n db_password -v Zebra', { user: 'bob' })).toBe('x 0');
    const [last] = (await one.client('root').listConfigurations()).configurations.slice(-1);
    expect(last).toMatchObject({ user: 'bob', command: 'crm_attribute db_password=****** on n1' });
    expect(JSON.stringify(one.events.from(0))).not.toContain('Zebra');
  });

  test('records the real caller of a fencing request, whatever name they give', async () => {
    const requests: unknown[] = [];
    Object.assign(one.backend, {
      request: (request: unknown) => {
        requests.push(request);
        return Promise.resolve({ ok: true, value: {} });
      },
    });
    await call('stonith_admin --reboot n1 --tag root', { user: 'bob' });
    expect(requests).toEqual([{ type: 'fence', target: 'n1', action: 'reboot', user: 'bob' }]);
  });

  test('records who set an attribute that drains a node', async () => {
    await call('attrd_updater -n standby -U on', { user: 'bob' });
    expect(texts('access.used')).toEqual(['bob: set attributes of n1: standby']);
  });

  test('records rejected requests from a remote node', async () => {
    expect(await answerRemote(one.backend, 'r1', bodyOf('attrd_updater -N n1 -n terminate -U true'))).toMatch(/x 4\n$/);
    expect(texts('access.refused')).toEqual([
      expect.stringContaining('r1 may not write the attribute terminate of n1'),
    ]);
  });
});

test('the daemon does not open files for an unprivileged caller', async () => {
  expect(await call('crm_simulate --cib-text <cib/>', { user: 'bob' })).toContain('does not work on files');
});

describe('an agent that reads its own definition', () => {
  const clone = (meta: Readonly<Record<string, string>>): Resource => ({
    kind: 'clone',
    id: 'dbs',
    meta: [{ id: 'm', pairs: Object.entries(meta).map(([name, value]) => ({ id: `m-${name}`, name, value })) }],
    parameters: [],
    member: {
      kind: 'primitive',
      id: 'db',
      agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
      meta: [],
      parameters: [],
      operations: { list: [] },
      utilization: [],
    },
  });

  /** In this cluster a stop never completes. */
  async function configure(...resources: readonly Resource[]): Promise<void> {
    const root = one.client('root');
    const options = [{ id: 'o', pairs: [{ id: 'o-f', name: 'stonith-enabled', value: 'false' }] }];
    await root.replace({ ...(await root.cib()).configuration, options, resources }, { prune: true });
    one.run(2000);
  }

  const read = (name: string, instance = 'db:0'): Promise<string> =>
    call(`crm_resource --resource db --meta --get-parameter ${name}`, { instance });

  beforeEach(() => configure(clone({ interleave: 'true' })));

  test('sees the one that it was started with after a deletion, unlike other callers', async () => {
    await configure();
    expect(await read('interleave')).toBe('o true\nx 0');
    expect(await call('crm_resource --resource db --locate --quiet', { instance: 'db:0' })).toBe('o n1\nx 0');
    expect(await read('interleave', '')).toContain("'interleave' not found");
  });

  test('sees a change while it runs, and the old definition while it stops', async () => {
    await configure(clone({ interleave: 'false' }));
    expect(await read('interleave')).toBe('o false\nx 0');
    await configure(clone({ interleave: 'false', 'target-role': 'Stopped' }));
    expect(await read('interleave')).toBe('o true\nx 0');
  });

  test('sees the target-role that stops it', async () => {
    await configure(clone({ interleave: 'true', 'target-role': 'Stopped' }));
    expect(await read('target-role')).toBe('o Stopped\nx 0');
  });
});
