import { operationDigest } from '@systole/cib';
import type { StartProcess } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import type { Execute, SavedResource } from '../src/index.ts';
import { dummy, endedOf, execute, VirtualHost } from './virtual-host.ts';

const old = { ip: '10.0.0.1' };
const changed = { ip: '10.0.0.2', mask: '24' };
const other = { ...dummy, type: 'Other' } as const;

const parametersOf = ({ environment }: StartProcess): Readonly<Record<string, string | undefined>> =>
  Object.fromEntries(
    Object.entries(environment)
      .filter(([name]) => /^OCF_(?:RESKEY_(?!CRM_|crm_)|CHECK)/.test(name))
      .map(([name, value]) => [name.replace('OCF_RESKEY_', ''), value]),
  );

/** The parameters of the running agent of `web`. */
const given = (host: VirtualHost): ReturnType<typeof parametersOf> => parametersOf(host.processOf('web'));

function run(host: VirtualHost, operation: string, fields: Partial<Execute> = {}, exitCode = 0): typeof given {
  host.give(execute(operation, fields));
  const seen = given(host);
  host.finish('web', exitCode);
  return () => seen;
}

function started(fields: Partial<Execute> = {}): VirtualHost {
  const host = new VirtualHost();
  run(host, 'start', { parameters: old, ...fields });
  return host;
}

function restarted(saved: readonly SavedResource[]): VirtualHost {
  const host = new VirtualHost();
  host.give({ type: 'restore', saved, survivors: [], hasRebooted: false });
  return host;
}

describe('an incoming migration', () => {
  const expecting = (): VirtualHost => {
    const host = new VirtualHost();
    const request = execute('migrate_to', { operationId: 'there', parameters: old, timeoutMs: 20_000 });
    host.give({ type: 'expectArrival', request });
    return host;
  };

  test("uses and reports the source's parameters, regardless of the current configuration", () => {
    const host = expecting();
    expect(run(host, 'migrate_from', { parameters: changed })(host)).toEqual(old);
    const record = host.lrm.history()[0]?.operations[0];
    expect(record).toMatchObject({ operation: 'migrate_from', digest: operationDigest(old) });
    expect(run(host, 'stop', { parameters: changed })(host)).toEqual(old);
    expect(run(host, 'monitor', { parameters: changed })(host)).toEqual(changed);
  });

  test('is probed and stopped with those parameters while it may arrive, even after a negative probe', () => {
    const host = expecting();
    expect(run(host, 'monitor', { parameters: changed }, 7)(host)).toEqual(old);
    expect(run(host, 'stop', { parameters: changed })(host)).toEqual(old);
    expect(run(host, 'stop')(host)).toEqual(old);
    host.now += 81_000;
    expect(run(host, 'monitor', { parameters: changed }, 7)(host)).toEqual(changed);
  });

  test('is still expected after a daemon restart, until it times out', () => {
    const saved = [...expecting().disk.values()];
    const host = restarted(saved);
    expect(run(host, 'monitor', { parameters: changed })(host)).toEqual(old);

    const late = new VirtualHost();
    late.now += 81_000;
    late.give({ type: 'restore', saved, survivors: [], hasRebooted: false });
    expect(run(late, 'monitor', { parameters: changed }, 7)(late)).toEqual(changed);
  });

  test('is probed with the parameters of its source after a refresh has found it running', () => {
    const host = expecting();
    host.give({ type: 'forget', resource: 'web', looksAfterwards: true });
    host.finish('web', 0);
    expect(run(host, 'monitor', { parameters: changed })(host)).toEqual(old);
  });

  test('does not affect a local start', () => {
    const host = expecting();
    expect(run(host, 'start', { parameters: changed })(host)).toEqual(changed);
  });
});

describe('a running resource', () => {
  test.each(['stop', 'demote', 'promote', 'monitor', 'notify', 'migrate_to'])(
    'gets its start parameters for a %s, regardless of the current configuration',
    (operation) => {
      const host = started();
      host.give(execute(operation, { parameters: changed }));
      expect(given(host)).toEqual(old);
    },
  );

  test('is stopped with its start parameters after it was removed from the configuration', () => {
    const host = started();
    host.give(execute('stop'));
    expect(given(host)).toEqual(old);
  });

  test('is stopped by the agent that started it', () => {
    const host = started();
    host.give(execute('stop', { agent: other }));
    expect(host.processOf('web').argv[0]).toContain('/Dummy');
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ agent: dummy }]);
    run(host, 'start', { agent: other });
    expect(host.lrm.history()).toMatchObject([{ agent: other }]);
  });

  test('is monitored with its start parameters plus those of the operation', () => {
    const host = started();
    const own = { OCF_CHECK_LEVEL: '10' };
    const asked = { intervalMs: 5000, parameters: { ...changed, ...own }, resourceParameters: changed };
    expect(run(host, 'monitor', asked)(host)).toEqual({ ...old, ...own });
    host.expire('lrm/interval/web/monitor_5000');
    expect(given(host)).toEqual({ ...old, ...own });
  });

  test('records a monitor as requested, and a probe as executed', () => {
    const host = started();
    run(host, 'monitor', { intervalMs: 5000, parameters: changed });
    run(host, 'monitor', { parameters: changed });
    const digests = Object.fromEntries(host.lrm.history()[0]?.operations.map(({ id, digest }) => [id, digest]) ?? []);
    expect(digests).toEqual({
      web_monitor_5000: operationDigest(changed, { timeoutMs: 20_000 }),
      web_last_0: operationDigest(old),
    });
  });

  test('records its stop timeout', () => {
    const host = started({ stopTimeoutMs: 120_000 });
    run(host, 'promote');
    expect(host.lrm.history()[0]?.operations).toMatchObject([
      { operation: 'promote', other: { 'stop-timeout': '120000' } },
    ]);
  });

  test('records that it is stateless', () => {
    const host = started({ meta: { stateless: 'true' } });
    expect(host.lrm.history()[0]?.operations).toMatchObject([{ operation: 'start', other: { stateless: 'true' } }]);
  });

  test('adopts new parameters only if the reload succeeds', () => {
    const host = started();
    run(host, 'reload-agent', { parameters: changed }, 1);
    expect(run(host, 'monitor')(host)).toEqual(old);
    expect(run(host, 'reload-agent', { parameters: changed })(host)).toEqual(changed);
    expect(run(host, 'monitor')(host)).toEqual(changed);
  });

  test('keeps its clone instance number', () => {
    const clone = { clone: '4', clone_max: '6', globally_unique: 'true' };
    const host = started({ meta: { ...clone, name: 'start' } });
    host.give(execute('stop', { meta: { clone: '0', clone_max: '3', globally_unique: 'false', name: 'stop' } }));
    expect(host.processOf('web').environment).toMatchObject({
      OCF_RESKEY_CRM_meta_clone: '4',
      OCF_RESKEY_CRM_meta_clone_max: '6',
      OCF_RESKEY_CRM_meta_globally_unique: 'true',
      OCF_RESKEY_CRM_meta_name: 'stop',
    });
  });

  test('is stopped with the secret that it was started with, even if that was deleted', () => {
    const host = new VirtualHost();
    host.give(execute('start', { parameters: { ip: 'lrm://' } }));
    const [asked] = host.effects.filter((effect) => effect.type === 'readSecrets');
    host.give({ type: 'secretsRead', id: asked?.id ?? '', outcome: { type: 'read', values: old } });
    host.finish('web', 0);
    expect(run(host, 'monitor', { parameters: changed })(host)).toEqual(old);
    host.give(execute('stop'));
    expect(given(host)).toEqual(old);
  });

  test('is not probed repeatedly if a probe was inconclusive and it was never started', () => {
    const host = new VirtualHost();
    host.give(execute('monitor', { parameters: { ip: 'lrm://' }, expectedExitCode: 7 }));
    const [asked] = host.effects.filter((effect) => effect.type === 'readSecrets');
    host.give({ type: 'secretsRead', id: asked?.id ?? '', outcome: { type: 'failed', message: 'no such file' } });
    const effects = host.give({ type: 'forget', resource: 'web', looksAfterwards: true });
    expect(effects.map(({ type }) => type)).not.toContain('readSecrets');
    expect(effects).toContainEqual({ type: 'historyForgotten', resource: 'web' });
  });

  test('is not reported as stopped if its agent has disappeared', () => {
    const installed = new Set(['/usr/lib/ocf/resource.d/test/Dummy']);
    const host = new VirtualHost((path) => installed.has(path));
    run(host, 'start', { parameters: old });
    installed.clear();
    const result = { record: { status: 4, exitCode: 1 } };
    expect(endedOf(host.give(execute('monitor', { expectedExitCode: 7 })))).toMatchObject([result]);
    expect(endedOf(host.give(execute('stop')))).toMatchObject([{ hasSucceeded: false }]);
    installed.add('/usr/lib/ocf/resource.d/test/Dummy');
    host.give(execute('stop'));
    expect(given(host)).toEqual(old);
  });
});

describe('a start', () => {
  test('that fails partway is stopped with the same parameters', () => {
    const host = started();
    run(host, 'stop', { parameters: changed });
    run(host, 'start', { parameters: changed }, 1);
    host.give(execute('stop', { parameters: old }));
    expect(given(host)).toEqual(changed);
  });

  test('that never began leaves nothing to stop', () => {
    const host = new VirtualHost(() => false);
    host.give(execute('start', { parameters: changed }));
    expect(host.disk.get('web')?.startedWith).toBeUndefined();
  });

  test('waits for a different definition under the same name to be stopped', () => {
    const host = started();
    host.give(execute('start', { operationId: 'new', parameters: changed }));
    expect(host.agents).toEqual(['web stop']);
    expect(given(host)).toEqual(old);
    expect(endedOf(host.finish('web', 0))).toEqual([]);
    expect(host.agents).toEqual(['web start']);
    expect(given(host)).toEqual(changed);
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'new', hasSucceeded: true }]);
  });

  test('fails if a different definition under the same name cannot be stopped', () => {
    const host = started();
    host.give(execute('start', { operationId: 'new', parameters: changed }));
    expect(endedOf(host.finish('web', 1, { stderr: 'ocf-exit-reason:busy\n' }))).toMatchObject([
      {
        operationId: 'new',
        record: { operation: 'start', exitCode: 1, exitReason: expect.stringContaining('busy') as string },
      },
    ]);
    host.give(execute('stop', { parameters: changed }));
    expect(given(host)).toEqual(old);
  });

  test('of a resource that is running with the same definition goes straight to the agent', () => {
    const host = started();
    host.give(execute('start', { parameters: old }));
    expect(host.agents).toEqual(['web start']);
  });
});

describe('a probe', () => {
  test('of a resource not started here uses the configured parameters, and so does the later stop', () => {
    const host = new VirtualHost();
    expect(run(host, 'monitor', { parameters: old }, 7)(host)).toEqual(old);
    expect(run(host, 'monitor', { parameters: old })(host)).toEqual(old);
    expect(run(host, 'monitor', { parameters: changed })(host)).toEqual(changed);
    host.give(execute('stop', { parameters: old }));
    expect(given(host)).toEqual(changed);
  });

  test('of a resource that was found running and is monitored uses the parameters that it was found with', () => {
    const host = new VirtualHost();
    run(host, 'monitor', { parameters: old });
    run(host, 'monitor', { parameters: old, intervalMs: 5000 });
    expect(run(host, 'monitor', { parameters: changed })(host)).toEqual(old);
  });
});

describe('a restarted daemon', () => {
  test('stops a resource with the parameters that the previous run started it with', () => {
    const host = restarted([...started().disk.values()]);
    expect(given(host)).toEqual(old);
    host.finish('web', 0);
    host.give(execute('stop', { agent: other, parameters: changed }));
    expect(given(host)).toEqual(old);
  });

  test('probes for what an interrupted start may have left running', () => {
    const before = started();
    run(before, 'stop');
    before.give(execute('start', { parameters: changed }));
    expect(given(restarted([...before.disk.values()]))).toEqual(changed);
  });

  test('reads the state saved by version 0.1.0', () => {
    const lastActive = execute('start', { parameters: old });
    const saved = { resource: 'web', agent: dummy, records: [], recurring: [], lastActive, callId: 3 };
    const host = restarted([saved]);
    expect(given(host)).toEqual(old);
    host.finish('web', 0);
    host.give(execute('stop', { parameters: changed }));
    expect(given(host)).toEqual(old);
  });
});

describe('a recurring monitor', () => {
  test('that is requested twice before its first result answers both requests', () => {
    const host = started();
    host.give(execute('monitor', { intervalMs: 5000, operationId: 'first' }));
    const effects = host.give(execute('monitor', { intervalMs: 5000, operationId: 'second' }));
    expect(effects).toMatchObject([{ type: 'operationCancelled', operationId: 'first' }, {}]);
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'second' }]);
  });

  test('that is cancelled before its first result still gets a response', () => {
    const host = started();
    host.give(execute('monitor', { intervalMs: 5000, operationId: 'first' }));
    expect(host.give(execute('stop'))).toContainEqual(
      expect.objectContaining({ type: 'operationCancelled', operationId: 'first' }),
    );
  });
});
